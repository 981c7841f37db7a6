package meter

import (
	"maps"
	"slices"
	"sync"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

const (
	// maxTopics limits the topics that are remembered for a connection.
	maxTopics = 128
	// maxClosed limits the clients whose last closed connection is remembered.
	maxClosed = 1024
)

// connection is what is known of one connection. A copy stays valid, because topics is replaced instead of changed.
type connection struct {
	activity.Connection
	oldPassword    func() bool // nil without a password
	opened, active ident.Instant
	used           bool     // a request has completed
	topics         []string // sorted
	// overflowed is set if the connection has used topics beyond maxTopics.
	overflowed bool
}

func (c *connection) completed(now ident.Instant, r *activity.Request) {
	c.ID, c.active, c.used = r.Client.ID, now, true
	for i := range r.Topics {
		c.addTopic(r.Topics[i].Name)
	}
}

func (c *connection) addTopic(name string) {
	switch i, found := slices.BinarySearch(c.topics, name); {
	case found:
	case len(c.topics) >= maxTopics:
		c.overflowed = true
	default:
		c.topics = slices.Concat(c.topics[:i], []string{name}, c.topics[i:])
	}
}

// matches errs on the side of listing a connection, because its reader may be about to delete the topic.
func (c *connection) matches(f activity.ConnectionFilter) bool {
	return c.used && (f.Principal == "" || f.Principal == c.Principal) && (f.Listener == "" || f.Listener == c.Listener) &&
		(f.Topic == "" || c.overflowed || slices.Contains(c.topics, f.Topic)) && (!f.OldPassword || c.hasOldPassword())
}

func (c *connection) hasOldPassword() bool { return c.oldPassword != nil && c.oldPassword() }

func (c *connection) report(now ident.Instant, visible func(topic string) bool) activity.Connection {
	r := c.Connection
	r.Age, r.Idle, r.MoreTopics = now.Sub(c.opened), now.Sub(c.active), c.overflowed
	r.OldPassword = c.hasOldPassword()
	for _, topic := range c.topics {
		if !visible(topic) {
			continue
		}
		if len(r.Topics) == activity.MaxListedTopics {
			r.MoreTopics = true
			break
		}
		r.Topics = append(r.Topics, topic)
	}
	return r
}

// connections has the open connections, and the closed ones of clients that connect only briefly.
type connections struct {
	mu     sync.Mutex
	open   map[*observer]struct{}
	closed map[closedKey]connection
	// closedSince is the time from which closed has every client that was active.
	closedSince ident.Instant
}

type closedKey struct {
	activity.Client
	listener string
}

func newConnections(now ident.Instant) connections {
	return connections{open: map[*observer]struct{}{}, closed: map[closedKey]connection{}, closedSince: now}
}

func (all *connections) add(o *observer) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.open[o] = struct{}{}
}

func (all *connections) close(o *observer, last connection) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.open, o)
	if !last.used {
		return
	}
	key := closedKey{last.Client, last.Listener}
	earlier := all.closed[key] // A client has separate connections for metadata, writes and reads.
	for _, topic := range earlier.topics {
		last.addTopic(topic)
	}
	last.Closed, last.overflowed, last.active = true, last.overflowed || earlier.overflowed, max(last.active, earlier.active)
	if all.closed[key] = last; len(all.closed) > maxClosed {
		all.forgetOlderHalf()
	}
}

func (all *connections) forgetOlderHalf() {
	times := make([]ident.Instant, 0, len(all.closed))
	for _, c := range all.closed {
		times = append(times, c.active)
	}
	slices.Sort(times)
	median := times[len(times)/2]
	maps.DeleteFunc(all.closed, func(_ closedKey, c connection) bool { return c.active <= median })
	all.closedSince = max(all.closedSince, median)
}

// ConnectionCount bounds the length of Connections.
func (m *Meter) ConnectionCount() int {
	m.connections.mu.Lock()
	defer m.connections.mu.Unlock()
	return len(m.connections.open) + len(m.connections.closed)
}

// Connections lists the connections that match a filter, with those of their topics that are visible.
func (m *Meter) Connections(filter activity.ConnectionFilter, visible func(topic string) bool) activity.Connections {
	all := &m.connections
	var states []connection
	all.mu.Lock()
	open, closedSince := slices.Collect(maps.Keys(all.open)), all.closedSince
	if filter.Closed {
		states = slices.Collect(maps.Values(all.closed))
	}
	all.mu.Unlock()
	for _, o := range open {
		states = append(states, o.snapshot())
	}
	now := m.now()
	result := activity.Connections{ClosedFor: now.Sub(closedSince)}
	for i := range states {
		if states[i].matches(filter) {
			result.Connections = append(result.Connections, states[i].report(now, visible))
		}
	}
	return result
}
