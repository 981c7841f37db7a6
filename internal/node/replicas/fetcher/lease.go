package fetcher

import (
	"sync"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Lease is a replica's replication.ReadLease, which the loops maintain. It is safe for concurrent use, and never waits for the
// disk.
type Lease struct {
	mu    sync.Mutex // taken last
	lease replication.ReadLease
}

// Valid reports whether the replica may serve consumers as a follower.
func (l *Lease) Valid(now ident.Instant) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lease.Valid(now)
}

func (l *Lease) join(loop *fetchLoop) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lease.Join(loop.owner.Env.Clock.Now(), loop)
}

func (l *Lease) leave(loop *fetchLoop) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lease.Leave(loop)
}

// LastConfirmed implements replication.LeaderSession.
func (l *fetchLoop) LastConfirmed() ident.Instant { return ident.Instant(l.confirmed.Load()) }
