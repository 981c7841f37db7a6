package replicas

import (
	"sync"
	"sync/atomic"
)

// groupSync lets concurrent callers share the calls of a sync function. The zero value is ready.
type groupSync struct {
	requested atomic.Uint64

	mu      sync.Mutex // held during a sync
	covered uint64
	err     error
}

// do returns the result of a sync that began after the call. All callers must pass the same function.
func (g *groupSync) do(sync func() error) error {
	ticket := g.requested.Add(1)
	g.mu.Lock()
	defer g.mu.Unlock()
	if ticket > g.covered {
		g.covered = g.requested.Load()
		if err := sync(); g.err == nil { // A later sync does not make up for a failed one.
			g.err = err
		}
	}
	return g.err
}
