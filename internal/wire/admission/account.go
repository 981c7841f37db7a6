package admission

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/membudget"
)

// Stage selects a pool. A request acquires at most one reservation for each stage, in this order.
type Stage int

// The stages of a request.
const (
	Body Stage = iota
	Decoded
	DecodedFetch
	Response
	stages
)

// Wait is a delay that the client controls. Delays of the node's own, such as a slow disk, never cause an eviction.
type Wait int

// The ways in which a connection waits for its client.
const (
	// Receiving is the wait for the next part of a request.
	Receiving Wait = iota
	// Sending is the wait for the client to read the next part of a response.
	Sending
	// Polling is the wait of a delayed fetch, behind which all later responses queue.
	Polling
	waits
)

// Conn is what a Gate needs of a connection. Its methods must not block.
type Conn interface {
	// Evict closes the connection. It is called at most once.
	Evict(reason error)
	// CompleteDelayed has the connection's delayed fetches respond with the records that they have.
	CompleteDelayed()
}

// Account tracks the memory and the progress of one connection. It is safe for concurrent use.
type Account struct {
	gate          *Gate
	conn          Conn
	principal     string
	share         *share
	authenticated bool
	closed        bool // guarded by the gate's mutex
	held          [stages]atomic.Int64
	unsent        atomic.Int64

	mu           sync.Mutex
	lastActive   time.Time
	waitingSince [waits]time.Time // zero when not waiting
}

// Close frees the connection's place. Reservations stay valid and must still be released.
func (a *Account) Close() {
	a.gate.mu.Lock()
	defer a.gate.mu.Unlock()
	a.gate.remove(a)
	if !a.closed {
		a.closed = true
		a.gate.shares.Leave(a.principal)
	}
}

// Acquire reserves n bytes, waiting at most timeout for the principal's share and again for the pool. It fails with
// membudget.ErrTooLarge, ErrOverloaded or ctx's error.
func (a *Account) Acquire(ctx context.Context, stage Stage, n int64, timeout time.Duration) error {
	if n == 0 {
		return nil
	}
	g, s := a.gate, a.share
	if pool := g.pools[stage]; n > pool.Largest() {
		return pool.Acquire(ctx, n) // fails without waiting
	}
	if own := s.pools[stage]; own != nil {
		g.shares.Enter(a.principal)
		if err := g.acquire(ctx, stage, own, &s.waiting[stage], s.charge(stage, n), timeout); err != nil {
			g.shares.Leave(a.principal)
			return err
		}
	}
	if err := g.acquire(ctx, stage, g.pools[stage], &g.waiting[stage], n, timeout); err != nil {
		a.releaseShare(stage, n)
		return err
	}
	a.held[stage].Add(n)
	return nil
}

// Release ends a reservation of exactly n bytes. 0 bytes are no reservation, so they need no matching Acquire.
func (a *Account) Release(stage Stage, n int64) {
	if n == 0 {
		return
	}
	a.held[stage].Add(-n)
	a.gate.pools[stage].Release(n)
	a.releaseShare(stage, n)
}

func (a *Account) releaseShare(stage Stage, n int64) {
	if own := a.share.pools[stage]; own != nil {
		own.Release(a.share.charge(stage, n))
		a.gate.shares.Leave(a.principal)
	}
}

// QueueResponse charges n bytes of an encoded response until DequeueResponse. It never waits, because the memory is
// already allocated. After an error nothing is charged, and the caller must close the connection.
func (a *Account) QueueResponse(n int64) error {
	g, quota, charge := a.gate, a.gate.budget.Unsent, a.responseCharge(n)
	quota.Overdraw(charge)
	unsent, principal, allowed := a.unsent.Add(charge), a.share.unsent.Add(charge), membudget.PrincipalShare(quota.Capacity())
	if g.multiTenant && principal > allowed && !g.makeRoomForResponse(a, a.share, allowed) ||
		quota.Used() > quota.Capacity() && !g.makeRoomForResponse(a, nil, quota.Capacity()) {
		a.DequeueResponse(n)
		return errUnread(unsent)
	}
	return nil
}

// DequeueResponse releases the bytes of a response that was written or dropped.
func (a *Account) DequeueResponse(n int64) {
	a.unsent.Add(-a.responseCharge(n))
	a.share.unsent.Add(-a.responseCharge(n))
	a.gate.budget.Unsent.Release(a.responseCharge(n))
}

// responseCharge caps the charge for one response, so that a response of any size can be sent, one at a time. The cap
// is below the principal's share, or any small response on another of its connections would displace a large one.
func (a *Account) responseCharge(n int64) int64 {
	room := a.gate.budget.Unsent.Capacity()
	if a.gate.multiTenant {
		room = membudget.PrincipalShare(room)
	}
	return min(n, room/4*3)
}

// Begin records progress and starts, or restarts, a wait for the client.
func (a *Account) Begin(w Wait) {
	now := time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waitingSince[w], a.lastActive = now, now
}

// End ends a wait.
func (a *Account) End(w Wait) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waitingSince[w] = time.Time{}
}

func (a *Account) activeAt() time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.lastActive
}

// usage describes the account's hold on bytes of a resource.
func (a *Account) usage(bytes int64, now time.Time) usage {
	a.mu.Lock()
	defer a.mu.Unlock()
	waited := func(w Wait, d time.Duration) bool {
		return !a.waitingSince[w].IsZero() && now.Sub(a.waitingSince[w]) >= d
	}
	return usage{
		account: a, bytes: bytes,
		stalled: waited(Receiving, StallTimeout) || waited(Sending, StallTimeout),
		polling: waited(Polling, PollTimeout),
	}
}
