package replicaset

import (
	"sync"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/brokerconfigs"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/features"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/listeners"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/migration"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/rebalancing"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/rollout"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/scaledown"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tiering"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/upgrade"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// history is what one reconciliation passes to the next for the same spec. Losing it costs only repeated requests and
// needless Warnings. Each step receives only its own part.
type history struct {
	uid        types.UID
	generation int64
	backoff    kube.Backoff
	// warned has the keys of the Warning events that are written and still apply.
	warned map[string]bool

	minISR      brokerconfigs.MinISRMemory
	routes      listeners.RouteMemory
	probes      listeners.ProbeMemory
	disruptions disruption.Memory
	rollout     rollout.Memory
	migration   migration.Memory
	scaleDown   scaledown.Memory
	rebalancing rebalancing.Memory
	balance     rebalancing.BalanceCheck
	releases    features.Memory
	image       upgrade.Memory
	tiering     tiering.Memory
	// sizes is shared by volume replacements, scale-downs and rebalances.
	sizes moves.Sizes
	// namespaces is the only part that watches also use.
	namespaces namespaceUIDs
}

// histories holds the history of each ReplicaSet. The zero value is ready for concurrent use.
type histories struct {
	mu  sync.Mutex
	all map[types.NamespacedName]*history
}

// of returns the history of rs, which restarts when the spec changes. Only the reconciliation of rs may use it.
func (h *histories) of(rs *resolved.ReplicaSet) *history {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.all == nil {
		h.all = map[types.NamespacedName]*history{}
	}
	key := rs.Key()
	if last := h.all[key]; last == nil || last.uid != rs.UID || last.generation != rs.Generation {
		h.all[key] = &history{uid: rs.UID, generation: rs.Generation}
		if last != nil && last.uid == rs.UID {
			// Each rebalance is a change of the spec, and the replicas that the previous one moved may still be small.
			h.all[key].sizes = last.sizes.Expired()
		}
	}
	return h.all[key]
}

// forgetNamespace reports whether a ReplicaSet had read the UID of a namespace.
func (h *histories) forgetNamespace(key types.NamespacedName, namespace string) (known bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if past := h.all[key]; past != nil {
		_, known = past.namespaces.reads.LoadAndDelete(namespace)
	}
	return known
}

func (h *histories) forget(key types.NamespacedName) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.all, key)
}
