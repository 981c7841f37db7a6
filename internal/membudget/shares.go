package membudget

import "sync"

// Shares holds one T for each principal that uses a resource. A share lives from the principal's first Enter to its last
// Leave, so idle principals cost no memory, and a principal never has 2 shares. It is safe for concurrent use.
type Shares[T any] struct {
	create func() *T

	mu      sync.Mutex // no other lock is taken while it is held
	entries map[string]*shareEntry[T]
}

type shareEntry[T any] struct {
	share *T
	users int
}

// NewShares returns an empty table that calls create for each new share.
func NewShares[T any](create func() *T) *Shares[T] {
	return &Shares[T]{create: create, entries: map[string]*shareEntry[T]{}}
}

// Enter returns a principal's share and keeps it until the matching Leave.
func (s *Shares[T]) Enter(principal string) *T {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[principal]
	if e == nil {
		e = &shareEntry[T]{share: s.create()}
		s.entries[principal] = e
	}
	e.users++
	return e.share
}

// Leave ends one Enter. The caller has released what it reserved in the share.
func (s *Shares[T]) Leave(principal string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[principal]
	if e.users--; e.users == 0 {
		delete(s.entries, principal)
	}
}

// Len returns the number of principals that have a share.
func (s *Shares[T]) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.entries)
}
