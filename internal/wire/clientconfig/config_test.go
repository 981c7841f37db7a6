package clientconfig

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

const secret = "s3cr3t-value"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func selfSigned(name string) (*ecdsa.PrivateKey, *x509.Certificate) {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)}
	return key, must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))))
}

// writeStores writes one key pair in every format to a new working directory.
func writeStores(t *testing.T) *x509.Certificate {
	t.Helper()
	t.Chdir(t.TempDir())
	key, certificate := selfSigned("kafka")
	der := must(x509.MarshalPKCS8PrivateKey(key))
	certificatePEM, keyPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	var jks bytes.Buffer
	store, entry := keystore.New(), keystore.Certificate{Type: "X509", Content: certificate.Raw}
	must(0, store.SetTrustedCertificateEntry("ca", keystore.TrustedCertificateEntry{Certificate: entry}))
	must(0, store.SetPrivateKeyEntry("user", keystore.PrivateKeyEntry{PrivateKey: der, CertificateChain: []keystore.Certificate{entry}}, []byte(secret)))
	must(0, store.Store(&jks, []byte(secret)))
	for name, content := range map[string][]byte{
		"user.crt": certificatePEM, "user.key": keyPEM, "user.pem": append(keyPEM, certificatePEM...), "store.jks": jks.Bytes(),
		"ca.p12":   must(pkcs12.Modern2023.EncodeTrustStore([]*x509.Certificate{certificate}, secret)),
		"user.p12": must(pkcs12.Modern2023.Encode(key, certificate, []*x509.Certificate{certificate}, secret)),
	} {
		must(0, os.WriteFile(name, content, 0o600))
	}
	return certificate
}

func TestCertificatesLoadFromEveryFormat(t *testing.T) {
	certificate := writeStores(t)
	inline := func(name string) string {
		return strings.ReplaceAll(strings.TrimSpace(string(must(os.ReadFile(name)))), "\n", " \\\r\n  ")
	}
	for name, properties := range map[string]string{
		"PKCS12":     "ssl.truststore.location=ca.p12\nssl.keystore.location=user.p12",
		"one PKCS12": "ssl.truststore.location=user.p12\nssl.keystore.location=user.p12",
		"JKS":        "ssl.truststore.location = store.jks \r\nssl.keystore.location: store.jks",
		"PEM":        "ssl.truststore.location=user.crt\nssl.keystore.location=user.pem",
		"librdkafka": "ssl.ca.location=user.crt\nssl.certificate.location=user.crt\nssl.key.location=user.key",
		"inline": "ssl.truststore.certificates=" + inline("user.crt") + "\nssl.keystore.certificate.chain=" + inline("user.crt") +
			"\nssl.keystore.key=" + inline("user.key"),
	} {
		config, err := Parse([]byte("\ufeffsecurity.protocol=ssl\nssl.truststore.password=" + secret + "\nssl.keystore.password=" + secret + "\n" + properties))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		_, err = certificate.Verify(x509.VerifyOptions{Roots: config.TLS.RootCAs})
		if chain := config.TLS.Certificates[0].Certificate; err != nil || len(chain) != 1 || !bytes.Equal(chain[0], certificate.Raw) || config.TLS.InsecureSkipVerify {
			t.Errorf("%s: verification: %v; the chain has %d certificates", name, err, len(chain))
		}
	}
}

func TestTheChainIsVerifiedWithoutHostNameVerification(t *testing.T) {
	trusted := writeStores(t)
	_, other := selfSigned("kafka")
	verify := must(Parse([]byte("security.protocol=SSL\nssl.truststore.location=user.crt\nssl.endpoint.identification.algorithm="))).TLS.VerifyConnection
	if err := verify(tls.ConnectionState{PeerCertificates: []*x509.Certificate{trusted}}); err != nil {
		t.Error(err)
	}
	if verify(tls.ConnectionState{PeerCertificates: []*x509.Certificate{other}}) == nil {
		t.Error("accepted a certificate of another CA")
	}
}

func TestCredentialsKeepSpecialCharacters(t *testing.T) {
	for properties, password := range map[string]string{
		`sasl.jaas.config=a.PlainLoginModule required username="u" password="p; username='x' ${y}";`: "p; username='x' ${y}",
		"sasl.jaas.config=a.PlainLoginModule required \\\r\n  username='u' \\\r\n  password='p=\"';": `p="`,
		`sasl.jaas.config=a.PlainLoginModule required username=u password="a\\"b\\\\c";`:             `a"b\c`,
		"sasl.username=u\nsasl.password=p#1":                                                         "p#1",
	} {
		config := must(Parse([]byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" + properties)))
		if _, message, err := config.SASL.Authenticate(t.Context(), ""); err != nil || string(message) != "\x00u\x00"+password || config.TLS != nil {
			t.Errorf("%s: sent %q, %v", properties, message, err)
		}
	}
}

func TestErrorsNameThePropertyButNoSecret(t *testing.T) {
	writeStores(t)
	const ssl, wrong = "security.protocol=SSL\n", secret + "-wrong"
	for properties, want := range map[string]string{
		"sasl.password=" + secret:                                                      "without security.protocol",
		"security.protocol=" + secret:                                                  "must be PLAINTEXT",
		"security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER":                       "needs a token in a file",
		"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.password=" + secret:    "no SASL credentials",
		"config.providers=file":                                                        "not supported",
		"sasl.password=" + secret + `\uZZZZ`:                                           "not a properties file",
		ssl + "ssl.truststore.location=ca.p12\nssl.truststore.password=" + wrong:       "check ssl.truststore.password",
		ssl + "ssl.truststore.location=store.jks\nssl.truststore.password=" + wrong:    "check ssl.truststore.password",
		ssl + "ssl.keystore.location=store.jks\nssl.keystore.password=" + wrong:        "check ssl.keystore.password",
		ssl + "ssl.truststore.location=user.key":                                       "contains no certificate",
		ssl + "ssl.truststore.location=missing":                                        "ssl.truststore.location: open missing",
		ssl + "ssl.certificate.location=user.crt":                                      "without a private key",
		ssl + "ssl.key.location=-----BEGIN PRIVATE KEY----- " + secret:                 "expected a path",
		ssl + "ssl.keystore.key=-----BEGIN ENCRYPTED PRIVATE KEY----- " + secret + " ": "decrypt the key",
	} {
		if _, err := Parse([]byte(properties)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
			t.Errorf("%q: got %v, want an error with %q", properties, err, want)
		}
	}
}
