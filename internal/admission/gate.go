package admission

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/membudget"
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

	mu         sync.Mutex // taken before an account's
	accounts   map[*Account]struct{}
	reclaiming bool
}

// NewGate returns a gate without connections.
func NewGate(budget membudget.Traffic) *Gate {
	return &Gate{
		budget:   budget,
		lobby:    newLobby(budget.MaxConnections),
		pools:    [stages]*membudget.Pool{Body: budget.Bodies, Decoded: budget.Decoded, DecodedFetch: budget.Fetches, Response: budget.Responses},
		accounts: map[*Account]struct{}{},
	}
}

// Budget returns the share that the gate guards.
func (g *Gate) Budget() membudget.Traffic { return g.budget }

// Lobby returns the place for connections that are still authenticating. It holds a quarter as many as the gate.
func (g *Gate) Lobby() *Lobby { return g.lobby }

// Open admits a connection. At the connection limit it evicts the least recently active one, unless all were active
// within StallTimeout. Anonymous connections always yield to an authenticated one, and never evict one.
func (g *Gate) Open(conn Conn, authenticated bool) (*Account, error) {
	now := time.Now()
	account := &Account{gate: g, conn: conn, authenticated: authenticated, lastActive: now}
	g.mu.Lock()
	var victim *Account
	if len(g.accounts) >= g.budget.MaxConnections {
		if victim = g.victimFor(account); victim == nil {
			g.mu.Unlock()
			return nil, fmt.Errorf("%w: all %d connections are in use", ErrOverloaded, g.budget.MaxConnections)
		}
		delete(g.accounts, victim)
	}
	g.accounts[account] = struct{}{}
	g.mu.Unlock()
	if victim != nil {
		victim.conn.Evict(fmt.Errorf("%w: least recently active of %d connections", ErrOverloaded, g.budget.MaxConnections))
	}
	return account, nil
}

func (g *Gate) victimFor(newcomer *Account) *Account {
	now := newcomer.lastActive
	if !newcomer.authenticated {
		return g.leastActive(false, now.Add(-StallTimeout))
	}
	if anonymous := g.leastActive(false, now); anonymous != nil {
		return anonymous
	}
	return g.leastActive(true, now.Add(-StallTimeout))
}

func (g *Gate) leastActive(authenticated bool, before time.Time) (oldest *Account) {
	for a := range g.accounts {
		if active := a.activeAt(); a.authenticated == authenticated && !active.After(before) {
			oldest, before = a, active
		}
	}
	return oldest
}

// scheduleReclaim makes sure that reclaim runs soon.
func (g *Gate) scheduleReclaim() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.reclaiming {
		g.reclaiming = true
		time.AfterFunc(reclaimInterval, g.reclaim)
	}
}

// reclaim frees the pools that have waiters. It repeats for as long as a request is waiting.
func (g *Gate) reclaim() {
	now := time.Now()
	contended := false
	var victims, delayed []*Account
	g.mu.Lock()
	g.reclaiming = false
	for stage := range stages {
		if g.waiting[stage].Load() == 0 {
			continue
		}
		contended = true
		allowed := allowance(g.pools[stage].Capacity(), len(g.accounts))
		for a := range g.accounts {
			switch a.usage(a.held[stage].Load(), now).remedy(allowed) {
			case completeDelayed:
				delayed = append(delayed, a)
			case evict:
				victims = append(victims, a)
				delete(g.accounts, a)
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
	if contended {
		g.scheduleReclaim()
	}
}

// makeRoomForResponse evicts other connections until the unsent responses fit the budget. It reports whether the
// account may keep the response that it was just charged for.
func (g *Gate) makeRoomForResponse(account *Account) bool {
	now := time.Now()
	g.mu.Lock()
	// Connections that are already evicted are about to release their bytes and do not count.
	others := make([]usage, 0, len(g.accounts))
	for a := range g.accounts {
		if a != account {
			others = append(others, a.usage(a.unsent.Load(), now))
		}
	}
	victims, admitted := displaced(others, account.unsent.Load(), g.budget.Unsent.Capacity())
	for _, victim := range victims {
		delete(g.accounts, victim.account)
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
