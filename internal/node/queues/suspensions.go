package queues

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// suspensionLease is how long a member stays suspended after the leader that requested it has failed.
const suspensionLease = 5 * time.Second

// suspensions lists the members to which this broker must deliver nothing. They need not have a session here yet.
type suspensions struct {
	mu     sync.Mutex
	leases map[Member]lease
}

type lease struct {
	token  uint64
	expiry ident.Instant
}

// grant starts or renews a suspension, unless the member has one with another token.
func (s *suspensions) grant(now ident.Instant, m Member, token uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if current, found := s.leases[m]; found && current.token != token && now < current.expiry {
		return false
	}
	if s.leases == nil {
		s.leases = map[Member]lease{}
	}
	s.leases[m] = lease{token, now.Add(suspensionLease)}
	return true
}

func (s *suspensions) lift(m Member, token uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leases[m].token == token {
		delete(s.leases, m)
	}
}

func (s *suspensions) has(now ident.Instant, m Member) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	current, found := s.leases[m]
	return found && now < current.expiry
}

func (s *suspensions) dropExpired(now ident.Instant) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.leases, func(_ Member, l lease) bool { return now >= l.expiry })
}

// Suspend applies a leader's request. A delivery checks for a suspension under its partition's mutex, so a member that is
// reported as drained gains no lock afterwards.
func (s *Service) Suspend(request share.Suspension) share.SuspensionState {
	m := Member{Group: request.Group, ID: request.Member}
	switch {
	case request.Lift:
		s.suspensions.lift(m, request.Token)
	case !s.suspensions.grant(s.o.Clock.Now(), m, request.Token):
		return share.Contended
	case s.hasLocks(m):
		return share.Draining
	}
	return share.Drained
}

// hasLocks reports whether a member has locked any record on this broker.
func (s *Service) hasLocks(m Member) bool {
	s.mu.Lock()
	x := s.sessions[m]
	s.mu.Unlock()
	return x != nil && slices.ContainsFunc(s.partitionsOf(m.Group), func(p *partition) bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.core != nil && p.core.HasLocks(x.holder)
	})
}
