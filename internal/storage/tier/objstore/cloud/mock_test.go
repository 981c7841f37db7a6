package cloud

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// The keys differ from every other text, so that a test finds them in an error.
const (
	awsKey       = "aws/Secret+Key0123456789"
	sessionToken = "FwoGZXIvYXdzSESSION0123456789"
	azureKey     = "YXp1cmUga2V5"
)

var googleKey = sync.OnceValue(func() *rsa.PrivateKey {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err)
	}
	return key
})

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func googleCredentials(t *testing.T, kind string) string {
	der, err := x509.MarshalPKCS8PrivateKey(googleKey())
	must(t, err)
	file, err := json.Marshal(map[string]string{
		"type": kind, "client_email": "test@example.invalid", "private_key_id": "key-id", "token_uri": "http://127.0.0.1:0",
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})),
	})
	must(t, err)
	return string(file)
}

// mock is a store whose endpoint is a handler.
type mock struct {
	*store
	server   *httptest.Server
	requests atomic.Int32
	clock    time.Time
}

func newMock(t *testing.T, provider string, handler http.HandlerFunc) *mock {
	m := &mock{clock: time.Now()}
	m.server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m.requests.Add(1)
		handler(w, r)
	}))
	m.server.Config.ErrorLog = log.New(io.Discard, "", 0)
	m.server.StartTLS()
	t.Cleanup(m.server.Close)
	m.store = &store{connector{now: func() time.Time { return m.clock }, config: Config{
		Provider: provider, Bucket: "bucket", Account: "account", Endpoint: m.server.URL, PathStyle: true, CredentialsDir: t.TempDir(),
	}}}
	m.writeSecret(t, secret{
		AWSAccessKeyIDFile: "FIRST\n", AWSSecretAccessKeyFile: awsKey, AWSSessionTokenFile: sessionToken, AzureStorageKeyFile: azureKey,
		GoogleCredentialsFile: googleCredentials(t, "service_account"), CAFile: m.ca(),
	})
	return m
}

func (m *mock) ca() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: m.server.Certificate().Raw}))
}

// writeSecret changes files, and advances the clock until the store reads them.
func (m *mock) writeSecret(t *testing.T, files secret) {
	for name, content := range files {
		must(t, os.WriteFile(filepath.Join(m.config.CredentialsDir, name), []byte(content), 0o600))
	}
	m.clock = m.clock.Add(secretCheckInterval)
}

func eachProvider(t *testing.T, test func(t *testing.T, provider string)) {
	for _, provider := range []string{S3, GCS, Azure} {
		t.Run(provider, func(t *testing.T) {
			t.Parallel()
			test(t, provider)
		})
	}
}

func reject(w http.ResponseWriter, provider string, status int, code, message string) {
	w.Header().Set("X-Ms-Error-Code", code)
	w.WriteHeader(status)
	if provider == GCS {
		fmt.Fprintf(w, `{"error":{"message":%q,"errors":[{"reason":%q}]}}`, message, code)
	} else {
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
	}
}

// accept responds to a write.
func accept(w http.ResponseWriter, provider string) {
	switch provider {
	case Azure:
		w.WriteHeader(http.StatusCreated)
	case GCS:
		fmt.Fprint(w, "{}")
	}
}
