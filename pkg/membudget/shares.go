package membudget

import (
	"cmp"
	"sync"

	"github.com/highwater-io/highwater/pkg/membudget/ledger"
)

// Shares holds one T for each principal that uses a resource. A share lives from the principal's first Enter to its last
// Leave, so idle principals cost no memory, and a principal never has 2 shares. It is safe for concurrent use.
type Shares[T any] struct {
	create func() *T

	mu      sync.Mutex // no other lock is taken while it is held
	entries ledger.Ledger[string, shareEntry[T]]
}

type shareEntry[T any] struct {
	share *T
	users int
}

// Plus drops the share with its last user.
func (e shareEntry[T]) Plus(change shareEntry[T]) shareEntry[T] {
	users := e.users + change.users
	if users < 0 {
		panic("membudget: Leave without Enter")
	}
	if users == 0 {
		return shareEntry[T]{}
	}
	return shareEntry[T]{cmp.Or(e.share, change.share), users}
}

// NewShares returns an empty table that calls create for each new share.
func NewShares[T any](create func() *T) *Shares[T] {
	return &Shares[T]{create: create}
}

// Enter returns a principal's share and keeps it until the matching Leave.
func (s *Shares[T]) Enter(principal string) *T {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries.Add(principal, shareEntry[T]{users: 1})
	if e.share == nil {
		e = s.entries.Add(principal, shareEntry[T]{share: s.create()})
	}
	return e.share
}

// Leave ends one Enter. The caller has released what it reserved in the share.
func (s *Shares[T]) Leave(principal string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries.Add(principal, shareEntry[T]{users: -1})
}

// Len returns the number of principals that have a share.
func (s *Shares[T]) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries.Len()
}
