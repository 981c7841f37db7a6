package certificates

import (
	"crypto/x509"

	"github.com/highwater-io/highwater/controllers/pki"
)

// listIssuer lists the CA whose expiry invalidates a chain. Issuers such as cert-manager sign certificates that outlive it.
func (r *Report) listIssuer(name string, chain, trusted pki.Bundle) {
	if ca := limitingIssuer(chain, trusted); ca != nil {
		r.list(name, ca)
	}
}

// limitingIssuer returns the first CA to expire on the longest-lived path from chain[0] to a trusted CA. Without such a
// path, it returns the direct issuer if the chain has it. Unlike x509's verification, it works after the expiry too.
func limitingIssuer(chain, trusted pki.Bundle) (limit *x509.Certificate) {
	var intermediate *x509.Certificate // the first to expire of chain[1:i+1]
	for i, c := range chain {
		if i > 0 {
			intermediate = firstToExpire(intermediate, c)
		}
		for _, ca := range trusted {
			if first := firstToExpire(intermediate, ca); (limit == nil || first.NotAfter.After(limit.NotAfter)) && c.CheckSignatureFrom(ca) == nil {
				limit = first
			}
		}
	}
	if limit == nil && len(chain) > 1 {
		return chain[1]
	}
	return limit
}

// firstToExpire returns b if a is nil.
func firstToExpire(a, b *x509.Certificate) *x509.Certificate {
	if a == nil || b.NotAfter.Before(a.NotAfter) {
		return b
	}
	return a
}
