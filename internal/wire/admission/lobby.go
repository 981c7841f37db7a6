package admission

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// minLobbySize lets a small node authenticate a handful of clients concurrently.
const minLobbySize = 16

// Lobby bounds the connections that have not authenticated yet. They have no Account, so they can neither reserve
// memory nor displace a connection that has one. It is safe for concurrent use.
type Lobby struct {
	capacity int

	mu       sync.Mutex
	size     int
	bySource map[netip.Addr][]*visitor // oldest first
}

type visitor struct {
	conn    Conn
	source  netip.Addr
	arrived time.Time
}

func newLobby(maxConnections int) *Lobby {
	return &Lobby{capacity: max(maxConnections/4, minLobbySize), bySource: map[netip.Addr][]*visitor{}}
}

// Enter holds a place for a connection from source until leave is called. A full lobby evicts another connection or
// rejects this one.
func (l *Lobby) Enter(conn Conn, source netip.Addr) (leave func(), err error) {
	v := &visitor{conn: conn, source: source, arrived: time.Now()}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size >= l.capacity {
		full := fmt.Errorf("%w: %d connections are authenticating", ErrOverloaded, l.capacity)
		victim := l.victimFor(v)
		if victim == nil {
			return nil, full
		}
		l.remove(victim)
		victim.conn.Evict(full)
	}
	l.bySource[source] = append(l.bySource[source], v)
	l.size++
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.remove(v)
	}, nil
}

// victimFor returns the oldest connection of the address that has the most, so that one host cannot lock out the
// others. Among equals, a connection keeps its place for StallTimeout; otherwise the clients of a restarted broker
// could evict each other before any of them finishes.
func (l *Lobby) victimFor(newcomer *visitor) *visitor {
	var most []*visitor
	for _, visitors := range l.bySource {
		if len(visitors) > len(most) || len(visitors) == len(most) && visitors[0].arrived.Before(most[0].arrived) {
			most = visitors
		}
	}
	if len(most) > len(l.bySource[newcomer.source])+1 || newcomer.arrived.Sub(most[0].arrived) >= StallTimeout {
		return most[0]
	}
	return nil
}

func (l *Lobby) remove(v *visitor) {
	visitors := l.bySource[v.source]
	i := slices.Index(visitors, v)
	if i < 0 {
		return
	}
	l.size--
	if len(visitors) == 1 {
		delete(l.bySource, v.source)
	} else {
		l.bySource[v.source] = slices.Delete(visitors, i, i+1)
	}
}
