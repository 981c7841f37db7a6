package pki

import (
	"crypto/x509"
	"slices"
	"time"
)

// RevocationGrace is how long a node that does not load its Secret can delay the revocation of a CA. A kubelet updates
// a volume within about 2 minutes.
const RevocationGrace = 3 * time.Minute

// Holder is a node, the operator or the viewer.
type Holder struct {
	Request
	// Dialed lists those of the request's hosts that peers and clients are known to use.
	Dialed []string
	// Current and Trust are in the holder's Secret, which was last written at Written. Current may be nil.
	Current *KeyPair
	Trust   Bundle
	Written time.Time
	// Lagging means that the holder is running and has not confirmed that it has loaded Current and Trust.
	Lagging bool
	// Supplied is a validated, ready-made certificate. It is used only without a CA.
	Supplied *KeyPair
}

// Distribution is the state of all holders of a ReplicaSet.
type Distribution struct {
	Holders []Holder
	// CA issues the certificates. It is nil if they are ready-made, or if it is unavailable.
	CA *Authority
	// Wanted lists the CAs that the holders should end up with. If it is empty, they keep theirs.
	Wanted Bundle
	Schedule
}

// Assignment is the next content of a holder's Secret.
type Assignment struct {
	// Pair is Holder.Current if the certificate stays.
	Pair  *KeyPair
	Trust Bundle
	// AwaitsTrust means that a new certificate waits until all holders have loaded its CA.
	AwaitsTrust bool
	// DeferredUntil is set while a new certificate waits because clients would have to load its CA first.
	DeferredUntil time.Time
	// Err is the reason why a due certificate could not be issued.
	Err error
}

// Next returns an Assignment for each holder. The Secrets may be written in any order, or only in part, and the holders
// may load them at any time. Two rules keep all holders able to connect to each other:
//
//   - A usable certificate is replaced only by one that every holder accepts already.
//   - A CA is removed only when no Secret has a certificate that needs it, and no holder may be using an older Secret.
//
// The exceptions are a certificate that is about to expire, and RevocationGrace.
func (d Distribution) Next(now time.Time) []Assignment {
	known := slices.Clone(d.Wanted)
	for _, h := range d.Holders {
		known = append(known, h.Trust...)
	}
	s := step{Distribution: d, now: now, known: Union(known).Unexpired(now)}
	revoking := slices.ContainsFunc(s.known, s.revoked)
	s.settled = !slices.ContainsFunc(d.Holders, func(h Holder) bool {
		return h.Lagging && (!revoking || now.Before(h.Written.Add(RevocationGrace)))
	})

	next, trust := make([]Assignment, len(d.Holders)), slices.Clone(d.Wanted)
	for i, h := range d.Holders {
		next[i] = s.certificate(h)
		if h.Current != nil && h.Current.Verify(now, d.Wanted) != nil {
			trust = Union(trust, h.Current.anchors(now, s.known))
		}
	}
	for i, h := range d.Holders {
		switch {
		case s.settled && len(d.Wanted) > 0:
			next[i].Trust = Union(trust)
		case len(h.Trust) == 0:
			next[i].Trust = s.known
		default:
			next[i].Trust = Union(trust, h.Trust.Unexpired(now))
		}
	}
	return next
}

// step is one evaluation of a Distribution.
type step struct {
	Distribution
	now time.Time
	// known has the wanted CAs and those that any holder trusts.
	known Bundle
	// settled means that all running holders use their Secrets.
	settled bool
}

func (s step) revoked(ca *x509.Certificate) bool { return !s.Wanted.Has(ca) && s.Revokes(s.now, ca) }

func (s step) certificate(h Holder) Assignment {
	keep := Assignment{Pair: h.Current}
	var anchors Bundle // It is empty unless the current certificate is usable.
	if h.Current != nil && h.checkPeer(s.now, h.Current.Certificate()) == nil {
		anchors = h.Current.anchors(s.now, s.known)
	}
	candidate := h.Supplied
	if s.CA != nil {
		forced := len(anchors) == 0 || s.replaces(s.now, issuedAt(h.Current.Certificate())) ||
			!s.CA.issued(h.Current) && slices.ContainsFunc(anchors, s.revoked)
		if !forced && s.now.Before(s.CA.RenewAt(s.now, h.Current, h.Request)) {
			return keep
		}
		if candidate, keep.Err = s.CA.Issue(s.now, h.Request); keep.Err != nil {
			return keep
		}
		if !forced && candidate.Verify(s.now, slices.Concat(anchors, h.Current.Roots())) != nil {
			// A quarter leaves time for the exchange before the certificate counts as expiring.
			c := h.Current.Certificate()
			if latest := whenLeft(c, h.Lifetime, 4); s.now.Before(latest) && len(MissingHosts(c, h.Dialed)) == 0 {
				keep.DeferredUntil = latest
				return keep
			}
		}
	}
	switch {
	case candidate == nil, h.Current != nil && candidate.Chain.Equal(h.Current.Chain):
	case len(anchors) == 0, s.acceptedByAll(candidate, anchors), nearlyExpired(s.now, h.Current.Certificate()):
		return Assignment{Pair: candidate}
	default:
		keep.AwaitsTrust = true
	}
	return keep
}

// acceptedByAll reports whether all holders accept a candidate, given that they accept a certificate with the anchors.
func (s step) acceptedByAll(candidate *KeyPair, anchors Bundle) bool {
	if len(candidate.anchors(s.now, anchors)) == len(anchors) {
		return true
	}
	sufficient := candidate.anchors(s.now, s.known)
	return s.settled && !slices.ContainsFunc(s.Holders, func(h Holder) bool {
		return len(h.Trust) > 0 && !slices.ContainsFunc(sufficient, h.Trust.Has)
	})
}

// nearlyExpired is the point from which it is better to isolate a lagging node than to let all certificates expire.
func nearlyExpired(now time.Time, c *x509.Certificate) bool {
	return c.NotAfter.Sub(now) < c.NotAfter.Sub(c.NotBefore)/10
}
