package admission

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/membudget"
)

// ErrOverloaded is wrapped by every error with which a Gate rejects or evicts a connection.
var ErrOverloaded = errors.New("node is short of memory (reduce the load or raise its memory limit)")

// reclaimInterval is how often a Gate looks for stalled connections while requests wait for memory.
const reclaimInterval = StallTimeout / 10

// Gate admits the connections of one or more listeners to a share of the memory budget. It is safe for concurrent use.
type Gate struct {
	budget membudget.Traffic
	lobby  *Lobby
	pools  [stages]*membudget.Pool
	// waiting counts a request from before it schedules reclaim, which Pool.Waiting would not.
	waiting [stages]atomic.Int32
	// waiters also counts the requests that wait for their principal's share.
	waiters     [stages]atomic.Int32
	multiTenant bool
	shares      *membudget.Shares[share]

	mu         sync.Mutex // taken before an account's
	accounts   map[*Account]struct{}
	reclaiming bool
}

// NewGate returns a gate without connections.
func NewGate(budget membudget.Traffic) *Gate {
	g := &Gate{
		budget:   budget,
		lobby:    newLobby(budget.MaxConnections),
		pools:    [stages]*membudget.Pool{Body: budget.Bodies, Decoded: budget.Decoded, DecodedFetch: budget.Fetches, Response: budget.Responses},
		accounts: map[*Account]struct{}{},
	}
	g.shares = membudget.NewShares(g.newShare)
	return g
}

// NewMultiTenantGate returns a gate of whose pools one principal can use only three quarters.
func NewMultiTenantGate(budget membudget.Traffic) *Gate {
	g := NewGate(budget)
	g.multiTenant = true
	return g
}

// Budget returns the share that the gate guards.
func (g *Gate) Budget() membudget.Traffic { return g.budget }

// Lobby returns the place for connections that are still authenticating. It holds a quarter as many as the gate.
func (g *Gate) Lobby() *Lobby { return g.lobby }

// Open admits a principal's connection. At the connection limit it evicts one of the principal that has the most, or
// else one that was inactive for StallTimeout. Anonymous connections always yield to an authenticated one, and never
// evict one.
func (g *Gate) Open(conn Conn, principal string, authenticated bool) (*Account, error) {
	account := &Account{gate: g, conn: conn, principal: principal, share: g.shares.Enter(principal), authenticated: authenticated, lastActive: time.Now()}
	g.mu.Lock()
	var victim *Account
	if len(g.accounts) >= g.budget.MaxConnections {
		if victim = g.victimFor(account); victim == nil {
			g.mu.Unlock()
			g.shares.Leave(principal)
			return nil, fmt.Errorf("%w: all %d connections are in use", ErrOverloaded, g.budget.MaxConnections)
		}
		g.remove(victim)
	}
	g.accounts[account] = struct{}{}
	account.share.connections++
	g.mu.Unlock()
	if victim != nil {
		victim.conn.Evict(fmt.Errorf("%w: least recently active of %d connections", ErrOverloaded, g.budget.MaxConnections))
	}
	return account, nil
}

// remove frees an account's place, if it still has one. The mutex is held.
func (g *Gate) remove(a *Account) {
	if _, open := g.accounts[a]; open {
		delete(g.accounts, a)
		a.share.connections--
	}
}

func (g *Gate) victimFor(newcomer *Account) *Account {
	now := newcomer.lastActive
	idle, anonymous := now.Add(-StallTimeout), func(a *Account) bool { return !a.authenticated }
	if !newcomer.authenticated {
		return g.leastActive(idle, anonymous)
	}
	if victim := g.leastActive(now, anonymous); victim != nil {
		return victim
	}
	own, most := newcomer.share.connections, 0
	for a := range g.accounts {
		most = max(most, a.share.connections)
	}
	if most > own+1 {
		return g.leastActive(now, func(a *Account) bool { return a.share.connections == most })
	}
	// A principal never displaces one that has fewer connections.
	return g.leastActive(idle, func(a *Account) bool { return a.share.connections >= own })
}

func (g *Gate) leastActive(before time.Time, eligible func(*Account) bool) (oldest *Account) {
	for a := range g.accounts {
		if active := a.activeAt(); eligible(a) && !active.After(before) {
			oldest, before = a, active
		}
	}
	return oldest
}

// acquire reserves n bytes of a pool, and has reclaim run while it waits.
func (g *Gate) acquire(ctx context.Context, stage Stage, pool *membudget.Pool, waiting *atomic.Int32, n int64, timeout time.Duration) error {
	if pool.TryAcquire(n) {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("%w: waited %v for %d bytes", ErrOverloaded, timeout, n))
	defer cancel()
	waiting.Add(1)
	defer waiting.Add(-1)
	g.waiters[stage].Add(1)
	defer g.waiters[stage].Add(-1)
	g.scheduleReclaim()
	return pool.Acquire(ctx, n)
}

// Waiting is the number of requests that wait for a stage's pool or for their principal's share of it.
func (g *Gate) Waiting(stage Stage) int { return int(g.waiters[stage].Load()) }

// scheduleReclaim makes sure that reclaim runs soon.
func (g *Gate) scheduleReclaim() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.reclaiming {
		g.reclaiming = true
		time.AfterFunc(reclaimInterval, g.reclaim)
	}
}

// reclaim frees the pools and shares that have waiters. It repeats for as long as a request is waiting.
func (g *Gate) reclaim() {
	now := time.Now()
	var victims, delayed []*Account
	g.mu.Lock()
	g.reclaiming = false
	for stage := range stages {
		allowed := allowance(g.pools[stage].Capacity(), len(g.accounts))
		for a := range g.accounts {
			if g.waiting[stage].Load() == 0 && a.share.waiting[stage].Load() == 0 {
				continue
			}
			switch a.usage(a.held[stage].Load(), now).remedy(allowed) {
			case completeDelayed:
				delayed = append(delayed, a)
			case evict:
				victims = append(victims, a)
				g.remove(a)
			}
		}
	}
	g.mu.Unlock()
	for _, a := range victims {
		a.conn.Evict(fmt.Errorf("%w: connection stalled for %v while holding memory that other requests need", ErrOverloaded, StallTimeout))
	}
	for _, a := range delayed {
		a.conn.CompleteDelayed()
	}
	for stage := range stages {
		if g.Waiting(stage) > 0 {
			g.scheduleReclaim()
		}
	}
}

// makeRoomForResponse evicts other connections until the unsent responses of one share, or of all if it is nil, fit a
// capacity. It reports whether the account may keep the response that it was just charged for.
func (g *Gate) makeRoomForResponse(account *Account, within *share, capacity int64) bool {
	now := time.Now()
	g.mu.Lock()
	// Connections that are already evicted are about to release their bytes and do not count.
	others := make([]usage, 0, len(g.accounts))
	for a := range g.accounts {
		if a != account && (within == nil || a.share == within) {
			others = append(others, a.usage(a.unsent.Load(), now))
		}
	}
	victims, admitted := displaced(others, account.unsent.Load(), capacity)
	for _, victim := range victims {
		g.remove(victim.account)
	}
	g.mu.Unlock()
	for _, victim := range victims {
		victim.account.conn.Evict(errUnread(victim.bytes))
	}
	return admitted
}

func errUnread(bytes int64) error {
	return fmt.Errorf("%w: connection has %d bytes of unread responses", ErrOverloaded, bytes)
}
