package report

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// MassChange is the number of changed partitions above which a ReplicaSet's status matters more than theirs.
const MassChange = 100

const (
	// limit is the longest wait in Yield. A write that takes longer may be hanging.
	limit = time.Second
	// pausePerPartition keeps a pause short compared with the writes that follow it.
	pausePerPartition = 250 * time.Microsecond
)

// Precedence records the ReplicaSets whose status has precedence. It is safe for concurrent use. A nil Table delays nothing.
type Precedence struct {
	writing sync.Map // types.NamespacedName to a channel that is closed when the write ends
	paused  sync.Map // types.NamespacedName to the time.Time at which the pause ends
}

// Take gives a ReplicaSet precedence until release is called. Calls for one ReplicaSet must not overlap.
func (t *Precedence) Take(ctx context.Context, set types.NamespacedName) (release func()) {
	if t == nil {
		return func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	t.writing.Store(set, ctx.Done())
	return func() {
		t.writing.Delete(set)
		cancel()
	}
}

// Changed gives a ReplicaSet precedence for a while after many of its partitions have changed. A returning broker changes
// them in waves, and writes that start after one wave would both delay reading the next and be outdated by it. Calls for
// one ReplicaSet must not overlap.
func (t *Precedence) Changed(set types.NamespacedName, partitions int) {
	if t == nil || partitions <= MassChange {
		return
	}
	until := time.Now().Add(min(time.Duration(partitions)*pausePerPartition, limit))
	if before, found := t.paused.Load(set); !found || until.After(before.(time.Time)) {
		t.paused.Store(set, until)
	}
}

// Yield waits for the end of the ReplicaSet's current pause and then of its current write, for at most 1 s in total. It
// does not wait for later ones, so they cannot starve it.
func (t *Precedence) Yield(set types.NamespacedName) {
	if t == nil {
		return
	}
	deadline := time.Now().Add(limit)
	if until, found := t.paused.Load(set); found {
		time.Sleep(time.Until(until.(time.Time)))
		t.paused.CompareAndDelete(set, until)
	}
	if ended, found := t.writing.Load(set); found {
		select {
		case <-ended.(<-chan struct{}):
		case <-time.After(time.Until(deadline)):
		}
	}
}
