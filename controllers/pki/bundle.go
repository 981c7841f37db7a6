package pki

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/secretdata"
	"github.com/highwater-io/highwater/internal/wire/mtls"
)

const certificateBlock = "CERTIFICATE"

// Bundle is a list of certificates. Its methods do not modify it.
type Bundle []*x509.Certificate

// ParseBundle parses at least 1 PEM certificate, by the rules with which nodes load it, after secretdata.Trim.
func ParseBundle(text []byte) (Bundle, error) {
	bundle, err := mtls.ParseCertificates(secretdata.Trim(text))
	if err != nil {
		return nil, cmp.Or(secretdata.ExplainPEM(text), err)
	}
	return bundle, nil
}

// ParseBundleIn parses one key in the data of a Secret. Its error starts with the key.
func ParseBundleIn(data map[string][]byte, key string) (Bundle, error) {
	bundle, err := ParseBundle(data[key])
	if err != nil {
		return nil, fmt.Errorf("%s %w", key, cmp.Or(secretdata.Check(data, key), err))
	}
	return bundle, nil
}

// PEM encodes the certificates in order.
func (b Bundle) PEM() []byte {
	var text []byte
	for _, c := range b {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: certificateBlock, Bytes: c.Raw})...)
	}
	return text
}

// Has reports whether b contains the certificate.
func (b Bundle) Has(c *x509.Certificate) bool { return slices.ContainsFunc(b, c.Equal) }

// Equal reports whether both have the same certificates in the same order.
func (b Bundle) Equal(other Bundle) bool {
	return slices.EqualFunc(b, other, (*x509.Certificate).Equal)
}

// Union returns each certificate of the bundles once, newest first. The order does not depend on that of the input.
func Union(bundles ...Bundle) Bundle {
	all := slices.Concat(bundles...)
	slices.SortFunc(all, func(a, b *x509.Certificate) int {
		if order := b.NotBefore.Compare(a.NotBefore); order != 0 {
			return order
		}
		return bytes.Compare(a.Raw, b.Raw)
	})
	return slices.CompactFunc(all, (*x509.Certificate).Equal)
}

// Unexpired returns the certificates that have not expired.
func (b Bundle) Unexpired(now time.Time) Bundle {
	return b.filter(func(c *x509.Certificate) bool { return !now.After(c.NotAfter) })
}

func (b Bundle) filter(keep func(*x509.Certificate) bool) (kept Bundle) {
	for _, c := range b {
		if keep(c) {
			kept = append(kept, c)
		}
	}
	return kept
}

// pool never returns nil, which would select the system's CAs.
func isRoot(c *x509.Certificate) bool {
	return bytes.Equal(c.RawSubject, c.RawIssuer) && c.CheckSignatureFrom(c) == nil
}
