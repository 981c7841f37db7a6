package mtls

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/pkg/identity"
)

// material is one version of the files. It is immutable.
type material struct {
	files       map[string][]byte
	identity    identity.Identity
	certificate *tls.Certificate
	chain       []*x509.Certificate // of certificate
	cas         *bundle
	// The maps are keyed by file name.
	listenerCertificates map[string]*tls.Certificate
	clientCAs            map[string]*bundle
	externalCAs          map[string]*bundle
}

// bundle is a set of trusted CAs. Its pool is never nil, which would select the system's CAs.
type bundle struct {
	certificates []*x509.Certificate
	pool         *x509.CertPool
}

func parseMaterial(files map[string][]byte) (*material, error) {
	m := &material{
		files: maps.Clone(files), listenerCertificates: map[string]*tls.Certificate{}, clientCAs: map[string]*bundle{}, externalCAs: map[string]*bundle{},
	}
	var err error
	if m.certificate, m.chain, err = parseKeyPair(files, CertificateFile); err != nil {
		return nil, err
	}
	if m.identity, err = identity.Of(m.certificate.Leaf); err != nil {
		return nil, fmt.Errorf("%s: %w", CertificateFile, err)
	}
	if m.cas, err = parseBundle(files, CAFile); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		switch {
		case name == CertificateFile || name == CAFile:
		case strings.HasSuffix(name, clientCASuffix):
			m.clientCAs[name], err = parseBundle(files, name)
		case strings.HasSuffix(name, externalCASuffix):
			m.externalCAs[name], err = parseBundle(files, name)
		case strings.HasSuffix(name, certificateSuffix) && files[keyFileOf(name)] != nil:
			m.listenerCertificates[name], _, err = parseKeyPair(files, name)
		}
		if err != nil {
			return nil, err
		}
	}
	return m, nil
}

func keyFileOf(certificateFile string) string {
	return strings.TrimSuffix(certificateFile, certificateSuffix) + keySuffix
}

func parseKeyPair(files map[string][]byte, certificateFile string) (*tls.Certificate, []*x509.Certificate, error) {
	chain, err := parseCertificates(files, certificateFile)
	if err != nil {
		return nil, nil, err
	}
	keyFile := keyFileOf(certificateFile)
	if len(files[keyFile]) == 0 {
		return nil, nil, fmt.Errorf("%s is missing or empty", keyFile)
	}
	pair, err := tls.X509KeyPair(files[certificateFile], files[keyFile])
	if err != nil {
		return nil, nil, fmt.Errorf("%s must hold the unencrypted PEM key of %s: %w", keyFile, certificateFile, err)
	}
	pair.Leaf = chain[0]
	return &pair, chain, nil
}

func parseBundle(files map[string][]byte, name string) (*bundle, error) {
	certificates, err := parseCertificates(files, name)
	if err != nil {
		return nil, err
	}
	return &bundle{certificates: certificates, pool: PoolOf(certificates)}, nil
}

func parseCertificates(files map[string][]byte, name string) ([]*x509.Certificate, error) {
	certificates, err := ParseCertificates(files[name])
	if err != nil {
		return nil, fmt.Errorf("%s %w", name, err)
	}
	return certificates, nil
}

// check returns an error if peers that trust the same CAs would reject the holder's certificate.
func (m *material) check(now time.Time) error {
	usages := []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if m.identity.Role == identity.Node {
		usages = append(usages, x509.ExtKeyUsageServerAuth)
	}
	for _, usage := range usages {
		if _, err := m.cas.verify(m.chain, usage, now); err != nil {
			return fmt.Errorf("%s does not verify against %s: %w", CertificateFile, CAFile, err)
		}
	}
	return nil
}

// verify checks a certificate that is followed by its intermediates, and returns the time until which the result holds.
func (b *bundle) verify(chain []*x509.Certificate, usage x509.ExtKeyUsage, now time.Time) (time.Time, error) {
	if len(chain) == 0 {
		return time.Time{}, errors.New("no certificate was presented")
	}
	paths, err := chain[0].Verify(x509.VerifyOptions{
		Roots: b.pool, Intermediates: PoolOf(chain[1:]), KeyUsages: []x509.ExtKeyUsage{usage}, CurrentTime: now,
	})
	var until time.Time
	for _, path := range paths {
		first := slices.MinFunc(path, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if first.NotAfter.After(until) {
			until = first.NotAfter
		}
	}
	return until, err
}
