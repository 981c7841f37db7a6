package cloud

import (
	"errors"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

func TestRotatedKeysTakeEffect(t *testing.T) {
	var authorization atomic.Value
	m := newMock(t, S3, func(_ http.ResponseWriter, r *http.Request) {
		authorization.Store(r.Header.Get("Authorization") + " token=" + r.Header.Get("X-Amz-Security-Token") + ".")
	})
	expect := func(id, token string) {
		t.Helper()
		must(t, m.Create(t.Context(), "key", nil))
		if got := authorization.Load().(string); !strings.Contains(got, "Credential="+id+"/") || !strings.HasSuffix(got, "token="+token+".") {
			t.Errorf("the request had %q, want the key %s and the token %q", got, id, token)
		}
	}
	expect("FIRST", sessionToken)
	m.writeSecret(t, secret{AWSAccessKeyIDFile: "SECOND", AWSSessionTokenFile: ""})
	expect("SECOND", "")
	m.writeSecret(t, secret{AWSAccessKeyIDFile: "\ufeffTHIRD\r\n"})
	expect("THIRD", "")
	m.writeSecret(t, secret{AWSAccessKeyIDFile: "\xff\xfeI\x00V\x00\r\x00\n\x00"}) // UTF-16
	expect("IV", "")
}

func TestAMistakeInTheSecretIsNamed(t *testing.T) {
	for value, want := range map[string]string{
		"": "accessKey", `"s3cret"`: "in quotes", "[default]\nkey=s3cret": "several lines",
		"AccountName=a;AccountKey=s3cret": "connection string",
	} {
		m := newMock(t, S3, http.NotFound)
		m.writeSecret(t, secret{AWSAccessKeyIDFile: value, "accessKey": "s3cret"})
		err := m.Create(t.Context(), "key", nil)
		if !errors.Is(err, objstore.ErrDenied) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestCAIsTrustedWhileItIsInTheSecret(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		m := newMock(t, provider, func(w http.ResponseWriter, _ *http.Request) { accept(w, provider) })
		for _, c := range []struct{ ca, want string }{{m.ca(), ""}, {"", "unknown authority"}, {"text", "no PEM certificate"}, {m.ca(), ""}} {
			m.writeSecret(t, secret{CAFile: c.ca})
			if err := m.Create(t.Context(), "key", nil); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("Create returned %v, want %q", err, c.want)
			}
		}
	})
}

func TestUnusableSecretNeverFallsBackToTheEnvironment(t *testing.T) {
	for _, provider := range []string{S3, GCS, Azure} {
		m := newMock(t, provider, http.NotFound)
		file := tokenFile(t)
		for name, value := range map[string]string{
			"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key", "AWS_ROLE_ARN": "role", "AWS_WEB_IDENTITY_TOKEN_FILE": file,
			"AWS_ENDPOINT_URL_STS": m.server.URL, "GCE_METADATA_HOST": m.server.Listener.Addr().String(), "AZURE_STORAGE_KEY": azureKey,
			"AZURE_CLIENT_ID": "id", "AZURE_TENANT_ID": "tenant", "AZURE_FEDERATED_TOKEN_FILE": file, "AZURE_AUTHORITY_HOST": m.server.URL,
		} {
			t.Setenv(name, value)
		}
		expectDenied := func() {
			t.Helper()
			if err := m.Create(t.Context(), "key", nil); !errors.Is(err, objstore.ErrDenied) || m.requests.Load() != 0 {
				t.Errorf("%s returned %v after %d requests", provider, err, m.requests.Load())
			}
		}
		_, err := m.current()
		must(t, err)
		m.writeSecret(t, secret{
			AWSSecretAccessKeyFile: "\n", AzureStorageKeyFile: "not base64", GoogleCredentialsFile: googleCredentials(t, "external_account"),
		})
		expectDenied()
		must(t, os.RemoveAll(m.config.CredentialsDir))
		expectDenied()
	}
}
