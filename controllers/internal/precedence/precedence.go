// Package precedence lets a ReplicaSet's reconciliation go ahead of those of its Partitions and Topics. They share the
// operator's CPU and the API server, and a backlog would otherwise delay the status that reports the outage.
package precedence

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// limit is how long one reconciliation can delay others. A longer one is waiting for something other than the CPU.
const limit = time.Second

// Table records the ReplicaSets that are being reconciled. It is safe for concurrent use. A nil Table delays nothing.
type Table struct {
	active sync.Map // types.NamespacedName to a channel that is closed when the precedence ends
}

// Take gives a ReplicaSet precedence until release is called, for at most 1 s. Calls for one ReplicaSet must not overlap.
func (t *Table) Take(ctx context.Context, set types.NamespacedName) (release func()) {
	if t == nil {
		return func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	t.active.Store(set, ctx.Done())
	return func() {
		t.active.Delete(set)
		cancel()
	}
}

// Yield waits for the ReplicaSet's current reconciliation. It does not wait for later ones, so they cannot starve the caller.
func (t *Table) Yield(set types.NamespacedName) {
	if t == nil {
		return
	}
	if ended, found := t.active.Load(set); found {
		<-ended.(<-chan struct{})
	}
}
