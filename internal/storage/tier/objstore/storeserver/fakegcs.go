package storeserver

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"strings"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/cloud"
)

// fakeGCS keeps its objects in memory, and accepts any credentials.
func fakeGCS(_ string, reserved *procs.Reservation) (launch, error) {
	ports, err := reservePorts(reserved, 1)
	if err != nil {
		return launch{}, err
	}
	account, err := serviceAccountKey()
	if err != nil {
		return launch{}, err
	}
	endpoint := "http://" + host + ":" + ports[0]
	return launch{
		config: cloud.Config{Provider: cloud.GCS, Endpoint: endpoint},
		args:   []string{"-scheme=http", "-host=" + host, "-port=" + ports[0], "-external-url=" + endpoint, "-backend=memory", "-log-level=error"},
		secret: map[string]string{cloud.GoogleCredentialsFile: account},
		createBucket: func(ctx context.Context) error {
			request, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint+"/storage/v1/b", strings.NewReader(`{"name":"`+bucket+`"}`))
			if err != nil {
				return err
			}
			response, err := setupClient().Do(request)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			if response.StatusCode != http.StatusOK {
				return fmt.Errorf("HTTP %d", response.StatusCode)
			}
			return nil
		},
	}, nil
}

func serviceAccountKey() (string, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return "", err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return "", err
	}
	file, err := json.Marshal(map[string]string{
		"type":         "service_account",
		"client_email": "test@example.invalid",
		"private_key":  string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})),
	})
	return string(file), err
}
