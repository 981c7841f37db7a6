package queues

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestSuspensionHasOneOwnerAndExpiresWithoutIt(t *testing.T) {
	var s suspensions
	m, start := Member{Group: "g", ID: "m"}, ident.Instant(0)
	if !s.grant(start, m, 1) || s.grant(start, m, 2) {
		t.Fatal("want only the first token granted")
	}
	s.lift(m, 2)
	renewed := start.Add(suspensionLease / 2)
	if !s.has(renewed, m) || !s.grant(renewed, m, 1) || !s.has(start.Add(suspensionLease), m) {
		t.Fatal("another token has lifted the suspension, or its owner could not renew it")
	}
	expiry := renewed.Add(suspensionLease)
	if s.has(expiry, m) || !s.grant(expiry, m, 2) {
		t.Fatal("the suspension has outlasted its lease")
	}
	s.dropExpired(expiry.Add(suspensionLease))
	if len(s.leases) > 0 {
		t.Errorf("leases remain: %v", s.leases)
	}
}
