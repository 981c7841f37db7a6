//go:build ignore

package replicaset

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodefact"
)

// facts is what one reconciliation has observed and decided. The status is a pure function of it.
type facts struct {
	rs       *hwv1alpha1.ReplicaSet
	now      metav1.Time
	minReady time.Duration
	// clusterID is zero while the PVCs do not identify one cluster.
	clusterID ident.UUID

	// nodes has the nodes in the spec and those that cannot be removed yet. surplus lists the brokers among the latter.
	nodes    []specs.Node
	surplus  []int32
	outdated []int32
	found    owned
	// evictionsExcluded means that found was read from the API server while no eviction could be granted.
	evictionsExcluded bool
	// configCurrent means that a node that starts now reads the current configuration.
	configCurrent bool
	// managed has the partitions with a Partition object, and pinned the objects with an explicit assignment.
	managed map[topicIndex]bool
	pinned  map[topicIndex]*hwv1alpha1.Partition
	// imbalance describes an uneven placement, and is empty for an even one.
	imbalance string
	// external has the Services of external listeners that follow the spec.
	external map[endpoint]external

	observed

	problems problems
	tls      tlsFacts
	growth   growth
	voters   voterStep
	ops      operations
}

// observed is what the connection to the cluster provides. It is zero without one.
type observed struct {
	state cluster.State
	// quorum is the leader's view of the quorum. It is nil unless the leader has confirmed that state is current.
	quorum      *cluster.QuorumState
	admin       cluster.Admin
	maintenance cluster.Maintenance
	book        *cluster.FactBook
	// certificateReports is nil for a custom connection without them, whose nodes count as up to date.
	certificateReports cluster.CertificateReports
	// running has the startup settings of the nodes that have responded.
	running map[ident.NodeID]nodefact.Defaults
	// offline has the nodes whose data directory is offline.
	offline map[int32]nodefact.Fact
	// metadata is how each node follows the metadata log. book must be notified once that is in the status.
	metadata map[int32]cluster.NodeMetadata
}

func (f *facts) node(id int32) (specs.Node, bool) {
	if i := slices.IndexFunc(f.nodes, func(n specs.Node) bool { return n.ID == id }); i >= 0 {
		return f.nodes[i], true
	}
	return specs.Node{}, false
}

// brokers returns the IDs of the nodes that hold data.
func (f *facts) brokers() map[ident.NodeID]bool {
	ids := map[ident.NodeID]bool{}
	for _, node := range f.nodes {
		if node.Role.HoldsData() {
			ids[ident.NodeID(node.ID)] = true
		}
	}
	return ids
}
