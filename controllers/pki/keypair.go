package pki

import (
	"cmp"
	"crypto"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/secretdata"
	"github.com/highwater-io/highwater/internal/wire/mtls"
)

const minRSABits = 2048

// KeyPair is a certificate with its intermediates and its private key. It is immutable.
type KeyPair struct {
	// Chain starts with the certificate.
	Chain Bundle

	key    crypto.Signer
	keyPEM []byte
}

// LoadCertificate parses a certificate and its private key in the data of a Secret. Its error starts with the name of
// the faulty file.
func LoadCertificate(data map[string][]byte, certificateFile, keyFile string) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(secretdata.Trim(data[certificateFile]), secretdata.Trim(data[keyFile]))
	if err == nil {
		return pair, nil
	}
	// That error is omitted, because it can quote the file.
	if _, err := ParseBundleIn(data, certificateFile); err != nil {
		return pair, err
	}
	return pair, fmt.Errorf("%s %w", keyFile, cmp.Or(secretdata.Check(data, keyFile), secretdata.ExplainPEM(data[keyFile]),
		fmt.Errorf("is not the unencrypted PEM key of the first certificate in %s", certificateFile)))
}

// ParseKeyPair parses tls.crt and tls.key in the data of a Secret.
func ParseKeyPair(data map[string][]byte) (*KeyPair, error) {
	chain, err := ParseBundleIn(data, mtls.CertificateFile)
	if err != nil {
		return nil, err
	}
	pair, err := LoadCertificate(data, mtls.CertificateFile, mtls.KeyFile)
	if err != nil {
		return nil, err
	}
	key, signs := pair.PrivateKey.(crypto.Signer)
	if !signs {
		return nil, fmt.Errorf("%s is not a signing key", mtls.KeyFile)
	}
	if public, ok := key.Public().(*rsa.PublicKey); ok && public.N.BitLen() < minRSABits {
		return nil, fmt.Errorf("%s is an RSA key of %d bits, and the minimum is %d", mtls.KeyFile, public.N.BitLen(), minRSABits)
	}
	return newKeyPair(chain, key)
}

func newKeyPair(chain Bundle, key crypto.Signer) (*KeyPair, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode a private key: %w", err)
	}
	return &KeyPair{Chain: chain, key: key, keyPEM: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})}, nil
}

// Certificate returns the first certificate of the chain.
func (p *KeyPair) Certificate() *x509.Certificate { return p.Chain[0] }

// Key returns the private key.
func (p *KeyPair) Key() crypto.Signer { return p.key }

// Data returns tls.crt and tls.key for a Secret. The key is in PKCS #8, the only PEM format that Java clients read.
func (p *KeyPair) Data() map[string][]byte {
	return map[string][]byte{mtls.CertificateFile: p.Chain.PEM(), mtls.KeyFile: p.keyPEM}
}

// String identifies the certificate. It keeps the key out of formatted output.
func (p *KeyPair) String() string {
	return fmt.Sprintf("%s (serial number %x)", p.Certificate().Subject, p.Certificate().SerialNumber)
}

// Verify returns an error unless the chain is valid at now for each of the usages and leads to one of cas.
func (p *KeyPair) Verify(now time.Time, cas Bundle, usages ...x509.ExtKeyUsage) error {
	if len(usages) == 0 {
		usages = []x509.ExtKeyUsage{x509.ExtKeyUsageAny}
	}
	options := x509.VerifyOptions{Roots: mtls.PoolOf(cas), Intermediates: mtls.PoolOf(p.Chain[1:]), CurrentTime: now}
	for _, usage := range usages { // A list would accept any one of them.
		options.KeyUsages = []x509.ExtKeyUsage{usage}
		if _, err := p.Certificate().Verify(options); err != nil {
			return stableError(err)
		}
	}
	return nil
}

// Roots returns the self-signed CAs in the chain. Clients that use OpenSSL accept no other trust anchor.
func (p *KeyPair) Roots() Bundle { return p.Chain.filter(isRoot) }

// anchors returns the CAs that are each sufficient to verify the chain.
func (p *KeyPair) anchors(now time.Time, cas Bundle) Bundle {
	return cas.filter(func(ca *x509.Certificate) bool { return p.Verify(now, Bundle{ca}) == nil })
}
