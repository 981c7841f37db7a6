// Package precedence lets a ReplicaSet's status go ahead of those of its Partitions and Topics. They share the operator's
// CPU and the API server, and a backlog would otherwise delay the counts that summarize it.
package precedence

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// limit is how long one status can delay others. A write that takes longer may be hanging.
const limit = time.Second

// Table records the ReplicaSets whose status is being written. It is safe for concurrent use. A nil Table delays nothing.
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

// Yield waits until the ReplicaSet's current precedence ends. It does not wait for later ones, so they cannot starve it.
func (t *Table) Yield(set types.NamespacedName) {
	if t == nil {
		return
	}
	if ended, found := t.active.Load(set); found {
		<-ended.(<-chan struct{})
	}
}
