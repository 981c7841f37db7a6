package membudget

import (
	"fmt"
	"sync/atomic"
)

// Quota counts bytes against a capacity and never waits. Unlike a Pool's, its reservations may be released in any
// portions. It is safe for concurrent use.
type Quota struct {
	capacity int64
	used     atomic.Int64
}

// NewQuota returns an empty quota of capacity bytes.
func NewQuota(capacity int64) *Quota { return &Quota{capacity: capacity} }

// Capacity is the limit that TryAcquire enforces.
func (q *Quota) Capacity() int64 { return q.capacity }

// Used is the number of reserved bytes. It exceeds Capacity only after Overdraw.
func (q *Quota) Used() int64 { return q.used.Load() }

// TryAcquire reserves n bytes if they fit.
func (q *Quota) TryAcquire(n int64) bool {
	for {
		used := q.used.Load()
		if n > q.capacity-used {
			return false
		}
		if q.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
}

// Overdraw reserves n bytes even if they do not fit. It is for memory that is already allocated.
func (q *Quota) Overdraw(n int64) { q.used.Add(n) }

// Release returns n bytes.
func (q *Quota) Release(n int64) {
	if q.used.Add(-n) < 0 {
		panic(fmt.Sprintf("membudget: released %d bytes that were not acquired", n))
	}
}
