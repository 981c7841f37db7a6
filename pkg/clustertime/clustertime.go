// Package clustertime decides what time it is for everything that time deletes or confirms.
//
// Each node reads the wall clocks of other nodes, and advances these readings by its monotonic clock. The time is the
// median of all clocks, including its own. An even number of clocks has 2 medians: data is stamped with the later one, and
// expires by the earlier one. A node that has yet to read another clock expires nothing.
//
// Invariant NeverEarly: while at most 1 node's clock is wrong, Time.PassedMs is not after the true time, and once another
// clock has been read, Time.Ms is not before it. Both hold within Tolerance, plus the error of a reading.
//
// For example, clocks that show 12:00, 12:00 and 13:00 give all 3 nodes the time 12:00. With only the last 2, a topic is
// deleted at 13:00, and its grace period is measured against 12:00. It lasts an hour longer, whichever clock is right.
//
// The only node of a cluster uses an earlier reading of its own clock as the second clock. If its clock is set, data expires
// by the new time only once that has lasted for Memory.
package clustertime

import (
	"cmp"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// Tolerance is the difference up to which a node uses its own clock, which has none of the readings' jitter.
	Tolerance = 2 * time.Second
	// Memory is how much older than the newest reading another may be. A node that reaches no other keeps its last readings.
	Memory = 10 * time.Minute
)

// Time is the cluster's time.
type Time struct {
	// Ms is the time for timestamps, in ms since 1970.
	Ms int64
	// UncertainMs is how much earlier it may be. It is 0 while a majority of the clocks agrees.
	UncertainMs int64
}

// PassedMs returns the time for expiry, which has certainly passed. It is 0 until a clock is confirmed.
func (t Time) PassedMs() int64 { return t.Ms - t.UncertainMs }

// Confirmed reports whether anything can expire.
func (t Time) Confirmed() bool { return t.PassedMs() > 0 }

// Error returns how wrong a clock that shows wallMs may be. It is 0 for one that the majority agrees with.
func (t Time) Error(wallMs int64) time.Duration {
	return time.Duration(max(t.Ms-wallMs, wallMs-t.PassedMs())) * time.Millisecond
}

// Clocks is what a node knows of other clocks. It is immutable, and its zero value knows none.
type Clocks struct {
	readings []reading // in the order of their offsets
	// steady is the first reading of the node's own clock since its last step.
	steady reading
}

type reading struct {
	node ident.NodeID // ident.NoNode for the node's own clock
	at   ident.Instant
	// offsetMs is the wall clock minus the reader's monotonic clock, which is constant until the wall clock is set.
	offsetMs int64
}

func newReading(node ident.NodeID, at ident.Instant, wallMs int64) reading {
	return reading{node, at, wallMs - time.Duration(at).Milliseconds()}
}

func (r reading) agrees(offsetMs int64) bool {
	return max(r.offsetMs-offsetMs, offsetMs-r.offsetMs) <= Tolerance.Milliseconds()
}

// With adds what another node's wall clock showed at an instant.
func (c Clocks) With(node ident.NodeID, at ident.Instant, wallMs int64) Clocks {
	readings := slices.DeleteFunc(slices.Clone(c.readings), func(r reading) bool {
		return r.node == node || r.node == ident.NoNode || at.Sub(r.at) > Memory
	})
	readings = append(readings, newReading(node, at, wallMs))
	slices.SortFunc(readings, func(a, b reading) int { return cmp.Compare(a.offsetMs, b.offsetMs) })
	return Clocks{readings: readings}
}

// Alone replaces With while the cluster has no other clock, as opposed to one that does not respond.
func (c Clocks) Alone(now ident.Instant, ownMs int64) Clocks {
	own := newReading(ident.NoNode, now, ownMs)
	if !c.steady.agrees(own.offsetMs) {
		c.steady = own
	}
	if len(c.readings) == 0 || now.Sub(c.steady.at) >= Memory {
		c.readings = []reading{own}
	}
	return c
}

// Time returns the cluster's time at an instant at which this node's wall clock shows ownMs. It takes constant time.
func (c Clocks) Time(now ident.Instant, ownMs int64) Time {
	others := len(c.readings)
	if others == 0 {
		return Time{Ms: ownMs, UncertainMs: ownMs}
	}
	own := newReading(ident.NoNode, now, ownMs)
	earlier, later := c.ranked(others/2, own), c.ranked((others+1)/2, own)
	return Time{Ms: ownMs + later - own.offsetMs, UncertainMs: later - earlier}
}

// ranked returns the offset that has index i when own is sorted into the readings, or that of own if the 2 agree.
func (c Clocks) ranked(i int, own reading) int64 {
	offsetMs := own.offsetMs
	if i > 0 {
		offsetMs = max(offsetMs, c.readings[i-1].offsetMs)
	}
	if i < len(c.readings) {
		offsetMs = min(offsetMs, c.readings[i].offsetMs)
	}
	if own.agrees(offsetMs) {
		return own.offsetMs
	}
	return offsetMs
}
