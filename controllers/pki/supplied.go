package pki

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/wire/mtls"
)

// MaxSuppliedBytes limits each file of a supplied Secret, so that those of 8 listeners fit into a node's Secret.
const MaxSuppliedBytes = 24 << 10

// The functions in this file validate the data of Secrets that an administrator supplies. Their errors start with the
// name of the file.

// ParseSuppliedCA returns a CA that can issue a certificate like probe. Its chain includes its root from ca.crt.
func ParseSuppliedCA(now time.Time, data map[string][]byte, probe Request) (*KeyPair, error) {
	_, cas, err := parseSupplied(now, data)
	if err != nil {
		return nil, err
	}
	ca, err := ParseAuthority(data)
	if err != nil {
		return nil, err
	}
	if _, err := ca.Issue(now, probe); err != nil {
		return nil, fmt.Errorf("%s: %w", mtls.CertificateFile, err)
	}
	if len(ca.Roots()) > 0 {
		return ca.KeyPair, nil
	}
	return newKeyPair(slices.Concat(ca.Chain, ca.anchors(now, cas.filter(isRoot))), ca.key)
}

// ParseSuppliedCertificate returns a certificate that the nodes accept for the request's identity, and its CAs.
func ParseSuppliedCertificate(now time.Time, data map[string][]byte, r Request) (*KeyPair, Bundle, error) {
	pair, _, err := parseSupplied(now, data)
	if err != nil {
		return nil, nil, err
	}
	if err := r.checkPeer(now, pair.Certificate()); err != nil {
		return nil, nil, fmt.Errorf("%s %w", mtls.CertificateFile, err)
	}
	cas, err := ParseSuppliedCAs(now, data)
	if err != nil {
		return nil, nil, err
	}
	if err := pair.Verify(now, cas, r.usages()...); err != nil {
		return nil, nil, fmt.Errorf("%s does not verify against %s: %w", mtls.CertificateFile, mtls.CAFile, err)
	}
	return pair, cas, nil
}

// ParseSuppliedServer returns the certificate of a client listener, and its CAs if the Secret has them.
func ParseSuppliedServer(now time.Time, data map[string][]byte) (*KeyPair, Bundle, error) {
	pair, cas, err := parseSupplied(now, data)
	if err != nil {
		return nil, nil, err
	}
	if err := checkUsages(pair.Certificate(), x509.ExtKeyUsageServerAuth); err != nil {
		return nil, nil, fmt.Errorf("%s %w", mtls.CertificateFile, err)
	}
	if err := pair.Verify(now, cas, x509.ExtKeyUsageServerAuth); len(cas) > 0 && err != nil {
		return nil, nil, fmt.Errorf("%s does not verify against %s: %w", mtls.CertificateFile, mtls.CAFile, err)
	}
	return pair, cas.Unexpired(now), nil
}

// ParseSuppliedCAs returns the unexpired CAs in ca.crt, of which there must be at least 1.
func ParseSuppliedCAs(now time.Time, data map[string][]byte) (Bundle, error) {
	if err := checkSize(data, mtls.CAFile); err != nil {
		return nil, err
	}
	all, err := ParseBundleIn(data, mtls.CAFile)
	if err != nil {
		return nil, err
	}
	cas := all.Unexpired(now).filter(func(c *x509.Certificate) bool { return c.IsCA })
	if len(cas) == 0 {
		return nil, fmt.Errorf("%s has no unexpired CA certificate", mtls.CAFile)
	}
	return Union(cas), nil
}

// parseSupplied returns a currently valid pair, and the content of the optional ca.crt.
func parseSupplied(now time.Time, data map[string][]byte) (pair *KeyPair, cas Bundle, err error) {
	if err := checkSize(data, mtls.CertificateFile, mtls.KeyFile, mtls.CAFile); err != nil {
		return nil, nil, err
	}
	if pair, err = ParseKeyPair(data); err != nil {
		return nil, nil, err
	}
	if err := CheckValidity(now, pair.Certificate()); err != nil {
		return nil, nil, fmt.Errorf("%s %w", mtls.CertificateFile, err)
	}
	if len(data[mtls.CAFile]) > 0 {
		if cas, err = ParseBundle(data[mtls.CAFile]); err != nil {
			return nil, nil, fmt.Errorf("%s %w", mtls.CAFile, err)
		}
	}
	return pair, cas, nil
}

func checkSize(data map[string][]byte, files ...string) error {
	for _, file := range files {
		if len(data[file]) > MaxSuppliedBytes {
			return fmt.Errorf("%s has %d bytes, and the limit is %d", file, len(data[file]), MaxSuppliedBytes)
		}
	}
	return nil
}
