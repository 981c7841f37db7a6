package pki

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// maxGenerations limits the previous CAs that stay trusted and the cross-certificates in a chain. Java accepts a
// client's chain of up to 8 certificates.
const maxGenerations = 4

// Schedule holds an administrator's requests for a CA. A zero time is no request, and a future one waits.
type Schedule struct {
	// RotateAt replaces the CA and the certificates that were created up to that time.
	RotateAt time.Time
	// RevokeAt does the same, and ends the trust in the CAs that were created up to that time.
	RevokeAt time.Time
}

func (s Schedule) replaces(now, created time.Time) bool {
	return covers(now, s.RotateAt, created) || covers(now, s.RevokeAt, created)
}

// Revokes reports whether a CA is to be distrusted.
func (s Schedule) Revokes(now time.Time, ca *x509.Certificate) bool {
	return covers(now, s.RevokeAt, createdAt(ca))
}

// Cause is the reason why a CA was replaced.
type Cause string

// The causes, worded to follow "because".
const (
	Absent    Cause = "there was none"
	Lost      Cause = "its Secret was deleted"
	Due       Cause = "less than a third of its lifetime was left"
	Requested Cause = "the spec requests it"
	Supplied  Cause = "the spec supplies another"
)

// AuthorityPolicy describes the CA that a ReplicaSet should have.
type AuthorityPolicy struct {
	// Name and Lifetime apply to generated CAs.
	Name     string
	Lifetime time.Duration
	Schedule
	// External means that the administrator supplies the CA. Supplied is nil while that CA is unusable.
	External bool
	Supplied *KeyPair
	// KeepPrevious keeps a replaced CA trusted until it expires, for certificates whose use cannot be observed.
	KeepPrevious bool
}

// AuthorityState is what is known of a CA.
type AuthorityState struct {
	// Stored is the CA in the Secret, or nil if the Secret does not exist.
	Stored *Authority
	// Remembered is the last Stored that this process has seen, and Published the CAs that the nodes have been given.
	// They are used only without Stored.
	Remembered *Authority
	Published  Bundle
}

// Next returns the CA to store, which is nil if there can be none. The cause is empty unless its certificate is new.
func (p AuthorityPolicy) Next(now time.Time, s AuthorityState) (*Authority, Cause, error) {
	current, previous := s.Stored, Bundle(nil)
	if current == nil {
		current, previous = s.Remembered, s.Published
	}
	var pair *KeyPair
	if current != nil {
		pair, previous = current.KeyPair, Union(previous, current.Trusted())
	}
	cause := p.cause(now, s)
	switch {
	case p.External && p.Supplied != nil:
		pair = p.Supplied
	case cause != "":
		var err error
		if pair, err = p.succeed(now, pair); err != nil {
			return nil, "", err
		}
	case pair == nil:
		return nil, "", nil
	}
	next := &Authority{KeyPair: pair}
	if p.KeepPrevious {
		previous = Union(previous).Unexpired(now).filter(func(ca *x509.Certificate) bool {
			return !ca.Equal(pair.Certificate()) && !p.Revokes(now, ca)
		})
		next.Previous = previous[:min(len(previous), maxGenerations)]
	}
	return next, cause, nil
}

func (p AuthorityPolicy) cause(now time.Time, s AuthorityState) Cause {
	switch {
	case p.External && (p.Supplied == nil || s.Stored != nil && s.Stored.Certificate().Equal(p.Supplied.Certificate())):
		return ""
	case s.Stored == nil && s.Remembered == nil && len(s.Published) == 0:
		return Absent
	case s.Stored == nil:
		return Lost
	case p.External:
		return Supplied
	}
	switch ca := s.Stored.Certificate(); {
	case !generated(ca) || p.replaces(now, createdAt(ca)):
		return Requested
	case !now.Before(whenLeft(ca, p.Lifetime, 3)):
		return Due
	}
	return ""
}

// succeed generates a CA. A generated predecessor signs its key, so that those who trust only the predecessor accept
// the new certificates. A supplied one does not: it may be trusted for more than this ReplicaSet.
func (p AuthorityPolicy) succeed(now time.Time, predecessor *KeyPair) (*KeyPair, error) {
	next, err := NewAuthority(now, p.Name, p.Lifetime)
	if err != nil {
		return nil, err
	}
	if predecessor == nil || !generated(predecessor.Certificate()) || CheckValidity(now, predecessor.Certificate()) != nil {
		return next.KeyPair, nil
	}
	ca := next.Certificate()
	template := caTemplate(ca.Subject)
	template.RawSubject, template.SubjectKeyId = ca.RawSubject, ca.SubjectKeyId
	template.NotBefore, template.NotAfter = ca.NotBefore, earlier(ca.NotAfter, predecessor.Certificate().NotAfter)
	cross, err := sign(template, ca.PublicKey, predecessor.Certificate(), predecessor.key)
	if err != nil {
		return nil, fmt.Errorf("cross-sign the new CA: %w", err)
	}
	links := slices.Concat(Bundle{cross}, predecessor.Chain[1:].Unexpired(now))
	return newKeyPair(slices.Concat(Bundle{ca}, links[:min(len(links), maxGenerations)]), next.key)
}
