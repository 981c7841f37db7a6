package replicas

import (
	"sync"
	"sync/atomic"

	"github.com/highwater-io/highwater/pkg/ident"
)

// hostedReplicas is the set of open replicas. Only the applier changes it, and readers need no lock.
type hostedReplicas struct {
	byID  sync.Map // ident.TopicPartition -> *Replica
	count atomic.Int64
}

func (h *hostedReplicas) get(id ident.TopicPartition) (*Replica, bool) {
	r, ok := h.byID.Load(id)
	if !ok {
		return nil, false
	}
	return r.(*Replica), true
}

// each calls f for every replica, in no particular order.
func (h *hostedReplicas) each(f func(*Replica)) {
	h.byID.Range(func(_, r any) bool {
		f(r.(*Replica))
		return true
	})
}

func (h *hostedReplicas) add(r *Replica) {
	h.byID.Store(r.id, r)
	h.count.Add(1)
}

func (h *hostedReplicas) remove(r *Replica) {
	h.byID.Delete(r.id)
	h.count.Add(-1)
}
