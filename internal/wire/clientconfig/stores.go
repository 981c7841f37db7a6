package clientconfig

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

// The format of a store is detected from its content. Java also reads JKS and PKCS12 whichever type is configured.
var (
	pemMarker = []byte("-----BEGIN ")
	jksMagic  = []byte{0xfe, 0xed, 0xfe, 0xed}
)

func decodeTruststore(data []byte, password string) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	var certificates []*x509.Certificate
	var err error
	switch {
	case bytes.HasPrefix(data, jksMagic):
		certificates, err = jksTrustedCertificates(data, password)
	case bytes.Contains(data, pemMarker):
		if pool.AppendCertsFromPEM(data) {
			return pool, nil
		}
	default:
		certificates, err = pkcs12TrustedCertificates(data, password)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; check ssl.truststore.password, and that the file is PEM, PKCS12 or JKS", err)
	}
	if len(certificates) == 0 {
		return nil, errors.New("contains no certificate")
	}
	for _, certificate := range certificates {
		pool.AddCert(certificate)
	}
	return pool, nil
}

// pkcs12TrustedCertificates also accepts a keystore, which is often used as its own truststore.
func pkcs12TrustedCertificates(data []byte, password string) ([]*x509.Certificate, error) {
	certificates, err := pkcs12.DecodeTrustStore(data, password)
	if err != nil {
		if _, leaf, others, keyErr := pkcs12.DecodeChain(data, password); keyErr == nil {
			return append(others, leaf), nil
		}
	}
	return certificates, err
}

func jksTrustedCertificates(data []byte, password string) ([]*x509.Certificate, error) {
	store := keystore.New()
	if err := store.Load(bytes.NewReader(data), []byte(password)); err != nil {
		return nil, err
	}
	var certificates []*x509.Certificate
	for _, alias := range store.Aliases() {
		if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
			certificate, err := x509.ParseCertificate(entry.Certificate.Content)
			if err != nil {
				return nil, err
			}
			certificates = append(certificates, certificate)
		}
	}
	return certificates, nil
}

func decodeKeystore(data []byte, password, keyPassword string) (certificate tls.Certificate, err error) {
	switch {
	case bytes.HasPrefix(data, jksMagic):
		certificate, err = jksKeyPair(data, password, keyPassword)
	case bytes.Contains(data, pemMarker) && bytes.Contains(data, []byte("ENCRYPTED")):
		return certificate, errors.New("encrypted PEM keys are not supported; decrypt the key with openssl pkey, or use PKCS12")
	case bytes.Contains(data, pemMarker):
		return tls.X509KeyPair(data, data)
	default:
		certificate, err = pkcs12KeyPair(data, password)
	}
	if err != nil {
		err = fmt.Errorf("%w; check ssl.keystore.password and ssl.key.password, and that the file is PEM, PKCS12 or JKS", err)
	}
	return certificate, err
}

func pkcs12KeyPair(data []byte, password string) (tls.Certificate, error) {
	key, leaf, others, err := pkcs12.DecodeChain(data, password)
	if err != nil {
		return tls.Certificate{}, err
	}
	certificate := tls.Certificate{PrivateKey: key, Certificate: [][]byte{leaf.Raw}}
	// The store may also hold trusted certificates, and Java rejects a chain that repeats one or has an unrelated one.
	for range others {
		i := slices.IndexFunc(others, func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, leaf.RawIssuer) })
		if i < 0 || bytes.Equal(leaf.RawSubject, leaf.RawIssuer) {
			break
		}
		leaf = others[i]
		certificate.Certificate = append(certificate.Certificate, leaf.Raw)
	}
	return certificate, nil
}

// jksKeyPair returns the first private key in the order of aliases.
func jksKeyPair(data []byte, password, keyPassword string) (certificate tls.Certificate, err error) {
	store := keystore.New(keystore.WithOrderedAliases())
	if err := store.Load(bytes.NewReader(data), []byte(password)); err != nil {
		return certificate, err
	}
	aliases := store.Aliases()
	i := slices.IndexFunc(aliases, store.IsPrivateKeyEntry)
	if i < 0 {
		return certificate, errors.New("contains no private key")
	}
	entry, err := store.GetPrivateKeyEntry(aliases[i], []byte(keyPassword))
	if err != nil {
		return certificate, err
	}
	for _, c := range entry.CertificateChain {
		certificate.Certificate = append(certificate.Certificate, c.Content)
	}
	certificate.PrivateKey, err = x509.ParsePKCS8PrivateKey(entry.PrivateKey)
	return certificate, err
}
