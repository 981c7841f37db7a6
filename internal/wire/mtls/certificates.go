package mtls

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
)

// ParseCertificates returns at least 1 PEM certificate, or an error that continues a sentence about the file. It skips
// blocks of other types. Unlike the standard library, it does not skip a malformed block: a truncated bundle would
// silently drop a CA.
func ParseCertificates(text []byte) ([]*x509.Certificate, error) {
	var certificates []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("has an invalid certificate at position %d: %w", len(certificates)+1, err)
		}
		certificates = append(certificates, certificate)
	}
	switch {
	case len(certificates) != bytes.Count(text, []byte("-----BEGIN CERTIFICATE-----")):
		return nil, errors.New("has a truncated or malformed PEM block")
	case len(certificates) == 0:
		return nil, errors.New("is missing or has no PEM certificate")
	}
	return certificates, nil
}

// PoolOf returns a pool with the certificates.
func PoolOf(certificates []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, certificate := range certificates {
		pool.AddCert(certificate)
	}
	return pool
}
