package ui

import (
	"sync"
	"time"
)

// shared runs one read at a time, and gives its result to all callers for maxAge.
type shared[T any] struct {
	maxAge time.Duration
	read   func() (T, error)

	mu     sync.Mutex
	value  T
	err    error
	readAt time.Time
}

func (s *shared[T]) get() (T, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.readAt) >= s.maxAge {
		s.value, s.err = s.read()
		s.readAt = time.Now()
	}
	return s.value, s.err
}
