package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/wire/mtls"
)

// Authority is a CA that can issue certificates. It is immutable.
//
// The chain of a generated CA continues with cross-certificates, which link it to its predecessors. That of a supplied
// CA continues with its issuers.
type Authority struct {
	*KeyPair
	// Previous lists the replaced CAs whose certificates are still accepted, newest first.
	Previous Bundle
}

// NewAuthority generates a self-signed CA. name becomes its common name.
func NewAuthority(now time.Time, name string, lifetime time.Duration) (*Authority, error) {
	key, err := newKey()
	if err != nil {
		return nil, err
	}
	// Verifiers look for an issuer by its subject, so each generation has its own.
	template := caTemplate(pkix.Name{Organization: []string{organization}, CommonName: name, SerialNumber: rand.Text()})
	template.NotBefore, template.NotAfter = now.Add(-backdate), now.Add(lifetime)
	certificate, err := sign(template, key.Public(), template, key)
	if err != nil {
		return nil, err
	}
	pair, err := newKeyPair(Bundle{certificate}, key)
	return &Authority{KeyPair: pair}, err
}

// ParseAuthority parses the result of Authority.Data.
func ParseAuthority(data map[string][]byte) (*Authority, error) {
	pair, err := ParseKeyPair(data)
	if err != nil {
		return nil, err
	}
	if c := pair.Certificate(); !c.IsCA || c.KeyUsage != 0 && c.KeyUsage&x509.KeyUsageCertSign == 0 {
		return nil, fmt.Errorf("%s is not a CA certificate (in cert-manager, set isCA: true)", mtls.CertificateFile)
	}
	a := &Authority{KeyPair: pair}
	if len(data[previousFile]) > 0 {
		if a.Previous, err = ParseBundle(data[previousFile]); err != nil {
			return nil, fmt.Errorf("%s %w", previousFile, err)
		}
	}
	return a, nil
}

const previousFile = "previous.crt"

// Data returns the content of the CA's Secret.
func (a *Authority) Data() map[string][]byte {
	data := a.KeyPair.Data()
	if len(a.Previous) > 0 {
		data[previousFile] = a.Previous.PEM()
	}
	return data
}

// Trusted returns the CA and the previous ones.
func (a *Authority) Trusted() Bundle { return slices.Concat(a.Chain[:1], a.Previous) }

// Issue creates a key and a certificate that expires no later than the CA.
func (a *Authority) Issue(now time.Time, r Request) (*KeyPair, error) {
	if err := CheckValidity(now, a.Certificate()); err != nil {
		return nil, fmt.Errorf("the CA %w", err)
	}
	key, err := newKey()
	if err != nil {
		return nil, err
	}
	template := r.template()
	template.NotBefore, template.NotAfter = now.Add(-backdate), earlier(now.Add(r.Lifetime), a.Certificate().NotAfter)
	certificate, err := sign(template, key.Public(), a.Certificate(), a.key)
	if err != nil {
		return nil, err
	}
	issuers := a.Chain
	if isRoot(a.Certificate()) {
		issuers = issuers[1:]
	}
	pair, err := newKeyPair(slices.Concat(Bundle{certificate}, issuers.Unexpired(now)), key)
	if err != nil {
		return nil, err
	}
	// A supplied CA can have name constraints or restricted usages.
	if err := pair.Verify(now, a.Chain[:1], r.usages()...); err != nil {
		return nil, fmt.Errorf("the CA cannot issue a certificate for %s: %w", r.Identity, err)
	}
	return pair, nil
}

// RenewAt returns when to replace a certificate. That is when a third of its lifetime is left, or the zero time if
// current is nil, is invalid, does not match the request or is due for the current CA.
func (a *Authority) RenewAt(now time.Time, current *KeyPair, r Request) time.Time {
	if current == nil || !r.fulfilledBy(now, current.Certificate()) {
		return time.Time{}
	}
	c := current.Certificate()
	due := whenLeft(c, r.Lifetime, 3)
	if a.issued(current) {
		if !c.NotAfter.Before(a.Certificate().NotAfter) && !issuedAt(c).Add(r.Lifetime).Before(c.NotAfter) {
			return c.NotAfter.Add(time.Second) // A new one would expire with the CA too.
		}
		return due
	}
	// Without a cross-certificate, a verifier that has not loaded this CA yet would reject the replacement.
	if issuers := current.anchors(now, a.Previous); len(issuers) > 0 && len(a.crossSigners(now, issuers)) == 0 {
		return due
	}
	return time.Time{}
}

func (a *Authority) issued(pair *KeyPair) bool {
	c := pair.Certificate()
	return slices.Equal(c.RawIssuer, a.Certificate().RawSubject) && c.CheckSignatureFrom(a.Certificate()) == nil
}

// crossSigners returns those of cas that have signed a cross-certificate in the chain.
func (a *Authority) crossSigners(now time.Time, cas Bundle) Bundle {
	return cas.filter(func(ca *x509.Certificate) bool {
		return slices.ContainsFunc(a.Chain[1:].Unexpired(now), func(c *x509.Certificate) bool { return c.CheckSignatureFrom(ca) == nil })
	})
}

func caTemplate(subject pkix.Name) *x509.Certificate {
	return &x509.Certificate{Subject: subject, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign}
}

func newKey() (crypto.Signer, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate a key: %w", err)
	}
	return key, nil
}

func sign(template *x509.Certificate, public crypto.PublicKey, issuer *x509.Certificate, key crypto.Signer) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, issuer, public, key)
	if err != nil {
		return nil, fmt.Errorf("sign a certificate for %q: %w", template.Subject, err)
	}
	return x509.ParseCertificate(der)
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
