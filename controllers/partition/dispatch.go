package partition

import (
	"sync"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/controllers/cluster"
)

// dispatcher handles each ReplicaSet's changes on a goroutine of its own, because enqueueing thousands of Partitions can
// take seconds on a busy operator. Changes that arrive meanwhile are merged. It is safe for concurrent use.
type dispatcher struct {
	mu sync.Mutex
	// busy has the ReplicaSets with a goroutine, and the change that each handles next, or nil.
	busy map[types.NamespacedName]*cluster.Change
}

// dispatch does not wait. All calls must pass an equivalent handle.
func (d *dispatcher) dispatch(change cluster.Change, handle func(cluster.Change)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.busy == nil {
		d.busy = map[types.NamespacedName]*cluster.Change{}
	}
	switch next, busy := d.busy[change.ReplicaSet]; {
	case next != nil:
		next.Merge(change)
	case busy:
		d.busy[change.ReplicaSet] = &change
	default:
		d.busy[change.ReplicaSet] = nil
		go func() {
			for next := &change; next != nil; next = d.take(change.ReplicaSet) {
				handle(*next)
			}
		}()
	}
}

// take returns a ReplicaSet's next change. If there is none, its goroutine must end.
func (d *dispatcher) take(set types.NamespacedName) *cluster.Change {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := d.busy[set]
	if d.busy[set] = nil; next == nil {
		delete(d.busy, set)
	}
	return next
}
