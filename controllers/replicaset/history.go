package replicaset

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// history is what one reconciliation passes to the next for the same spec. Losing it costs only repeated requests.
type history struct {
	uid        types.UID
	generation int64
	backoff    map[write]rejection
	// warned has the keys of the Warning events that are written and still apply.
	warned map[string]bool
	// minISRSettledAt is the latest metadata offset at which the default min ISR matched the spec, or 0.
	minISRSettledAt ident.Offset
	// admitted lists the roles whose pods have passed a dry run.
	admitted []hwv1alpha1.NodeRole
	// emptyAt is the metadata offset at which each surplus broker was first seen without replicas.
	emptyAt map[int32]ident.Offset
	sizes   map[cluster.PartitionRef]int64
	sizesAt time.Time
	balance balanceCheck
	// unelected is how many preferred leaderships each rejoining broker lacked before its last step of elections.
	unelected map[ident.NodeID]int
	// unelectedInRebalance is the same for all brokers together, at the end of a rebalance.
	unelectedInRebalance int
}

// histories holds the history of each ReplicaSet. The zero value is ready for concurrent use.
type histories struct {
	mu  sync.Mutex
	all map[types.NamespacedName]*history
}

// of returns the history of rs, which restarts when the spec changes. Only the reconciliation of rs may use it.
func (h *histories) of(rs *hwv1alpha1.ReplicaSet) *history {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.all == nil {
		h.all = map[types.NamespacedName]*history{}
	}
	key := client.ObjectKeyFromObject(rs)
	if last := h.all[key]; last == nil || last.uid != rs.UID || last.generation != rs.Generation {
		h.all[key] = &history{uid: rs.UID, generation: rs.Generation, emptyAt: map[int32]ident.Offset{}, unelected: map[ident.NodeID]int{}}
	}
	return h.all[key]
}

func (h *histories) forget(key types.NamespacedName) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.all, key)
}

func (h *history) setBackoff(rejected []rejection) {
	h.backoff = make(map[write]rejection, len(rejected))
	for _, r := range rejected {
		h.backoff[r.write] = r
	}
}

// firstEmpty returns the offset at which the broker was first seen without replicas, which is now on the first call.
func (h *history) firstEmpty(broker int32, image *metadata.Image) ident.Offset {
	if _, seen := h.emptyAt[broker]; !seen {
		h.emptyAt[broker], _ = image.Position()
	}
	return h.emptyAt[broker]
}
