package mirror

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
)

func TestAPasswordFromAFileKeepsOnlyItsSpaces(t *testing.T) {
	for _, file := range []string{" a b ", " a b \n", "\ufeff a b \r\n"} {
		if got, err := passwordIn(map[string][]byte{"password": []byte(file)}, "password"); got != " a b " {
			t.Errorf("%q: got %q, %v", file, got, err)
		}
	}
}

func TestCertificatesUnderOtherKeysAreUsedOrNamed(t *testing.T) {
	pair := mtlstest.NewCA("ca").Issue(mtlstest.Request{})
	data := map[string][]byte{"user.crt": append([]byte("\ufeff"), pair.CertificatePEM...), "user.key": pair.KeyPEM}
	certificate, key, err := clientCertificateIn(data)
	if _, brokerErr := tls.X509KeyPair(certificate, key); err != nil || brokerErr != nil {
		t.Errorf("the operator got %v, and a broker %v", err, brokerErr)
	}
	_, err = caIn(data, "ca.crt")
	if text := fmt.Sprint(err); !strings.Contains(text, "user.crt") || strings.Contains(text, "user.key") {
		t.Errorf("got %v, want only the key with a certificate", err)
	}
}
