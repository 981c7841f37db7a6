package replication

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Kafka's defaults for max.incremental.fetch.session.cache.slots and
// min.incremental.fetch.session.eviction.ms.
const (
	DefaultSessionSlots    = 1000
	DefaultSessionEviction = 2 * time.Minute
)

// SessionCache decides which fetch sessions a broker keeps, by the rules of KIP-227. It is not safe for concurrent use.
//
// When all slots are taken, a new session evicts the first of these that exists:
//  1. a session that was not used for Eviction;
//  2. a consumer's session, if the new one is privileged, that is, a follower's;
//  3. a session of the same kind that has fewer partitions and is older than Eviction.
//
// Consumers therefore cannot evict an active follower.
type SessionCache[S any] struct {
	Slots    int
	Eviction time.Duration
	entries  []*CachedSession[S]
	byID     map[int32]*CachedSession[S]
}

// CachedSession is one slot of a SessionCache.
type CachedSession[S any] struct {
	ID         int32
	Session    S
	privileged bool
	size       int
	created    ident.Instant
	used       ident.Instant
	slot       int
}

// NewSessionCache creates an empty cache with the default limits.
func NewSessionCache[S any]() *SessionCache[S] {
	return &SessionCache[S]{Slots: DefaultSessionSlots, Eviction: DefaultSessionEviction, byID: map[int32]*CachedSession[S]{}}
}

// Len returns the number of sessions.
func (c *SessionCache[S]) Len() int { return len(c.entries) }

// Partitions returns the number of partitions in all sessions.
func (c *SessionCache[S]) Partitions() (n int) {
	for _, e := range c.entries {
		n += e.size
	}
	return n
}

// Get returns the session with an ID, or nil.
func (c *SessionCache[S]) Get(id int32) *CachedSession[S] { return c.byID[id] }

// Touch records a use of a session and its current number of partitions.
func (c *SessionCache[S]) Touch(now ident.Instant, e *CachedSession[S], size int) {
	e.used = now
	e.size = size
}

// Remove removes a session if it is still in the cache.
func (c *SessionCache[S]) Remove(e *CachedSession[S]) {
	if c.byID[e.ID] != e {
		return
	}
	delete(c.byID, e.ID)
	last := c.entries[len(c.entries)-1]
	c.entries[e.slot] = last
	last.slot = e.slot
	c.entries = slices.Delete(c.entries, len(c.entries)-1, len(c.entries))
}

// Add caches a new session, and returns the one that it evicted, if any. added is nil if there is no slot, or if the ID
// is in use or not positive.
func (c *SessionCache[S]) Add(now ident.Instant, id int32, s S, privileged bool, size int) (added, evicted *CachedSession[S]) {
	if id <= NoSession || c.byID[id] != nil {
		return nil, nil
	}
	added = &CachedSession[S]{ID: id, Session: s, privileged: privileged, size: size, created: now, used: now}
	if len(c.entries) >= c.Slots {
		evicted = c.victim(now, added)
		if evicted == nil {
			return nil, nil
		}
		c.Remove(evicted)
	}
	added.slot = len(c.entries)
	c.entries = append(c.entries, added)
	c.byID[id] = added
	return added, evicted
}

// RemoveIdle removes and returns the sessions that were not used for Eviction.
func (c *SessionCache[S]) RemoveIdle(now ident.Instant) (removed []*CachedSession[S]) {
	for _, e := range c.entries {
		if now.Sub(e.used) > c.Eviction {
			removed = append(removed, e)
		}
	}
	for _, e := range removed {
		c.Remove(e)
	}
	return removed
}

// victim returns the session that a newcomer may evict, or nil.
func (c *SessionCache[S]) victim(now ident.Instant, newcomer *CachedSession[S]) *CachedSession[S] {
	var oldest, least *CachedSession[S]
	for _, e := range c.entries {
		if oldest == nil || e.used < oldest.used {
			oldest = e
		}
		evictable := now.Sub(e.created) > c.Eviction
		if (evictable || newcomer.privileged && !e.privileged) && (least == nil || e.lessThan(least)) {
			least = e
		}
	}
	switch {
	case oldest == nil:
		return nil
	case now.Sub(oldest.used) > c.Eviction:
		return oldest
	case least != nil && least.lessThan(newcomer):
		return least
	}
	return nil
}

// lessThan orders sessions by value: consumers before followers, then by number of partitions, then by ID.
func (e *CachedSession[S]) lessThan(other *CachedSession[S]) bool {
	switch {
	case e.privileged != other.privileged:
		return other.privileged
	case e.size != other.size:
		return e.size < other.size
	}
	return e.ID < other.ID
}
