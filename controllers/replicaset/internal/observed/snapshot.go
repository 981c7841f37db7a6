package observed

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Snapshot is the observed state of one ReplicaSet. Steps receive it by value and must not modify its maps, its slices
// or the objects in them. A step that changes PVCs returns new Claims, and the caller passes those to later steps.
//
// Pods is never updated: a pod that a step creates, patches or deletes appears that way in the next reconciliation.
type Snapshot struct {
	// RS is the cached ReplicaSet. Its status is the stored one, which is all that survives a restart of the operator.
	RS *resolved.ReplicaSet
	// ReleasedConfigs names the cluster-wide configs that an earlier spec had, possibly that of another ReplicaSet, and that
	// return to their defaults.
	ReleasedConfigs []string
	// SuspendsCompaction means that the default cleanup.policy in RS is held, and must not take effect.
	SuspendsCompaction bool
	// Now is when the reconciliation started. All steps use it, so that they agree on deadlines.
	Now time.Time
	// MinReady is how long a pod must have been ready to count as available.
	MinReady time.Duration

	// Nodes has the nodes in the spec, followed by those that cannot be removed yet. Surplus lists the brokers among
	// the latter in ascending order.
	Nodes   []specs.Node
	Surplus []int32
	// WantedVoters lists the nodes that the voter set is to have, in ascending order.
	WantedVoters []int32
	// Pods has the ReplicaSet's pods by node ID, including terminating ones and those of nodes that are not in Nodes.
	Pods map[int32]*corev1.Pod
	// EvictionsExcluded means that Pods and Volumes were read from the API server while no eviction could be granted.
	// Only then may a restart or scale-down delete a running pod.
	EvictionsExcluded bool
	// Managed has the partitions with a Topic or Partition. It can be older than Pinned, so use it only for counting.
	Managed *Managed
	// Pinned has the Partitions with an explicit assignment. No operation may move those.
	Pinned map[TopicIndex]*hwv1alpha1.Partition
	// Retired has the nodes whose PVCs the operator is known to have deleted for a planned replacement.
	Retired map[int32]bool
	// Unrouted has the brokers that the clients of a routed listener cannot use, although they can use others.
	Unrouted map[int32]bool

	Volumes
	Cluster
}

// TopicIndex identifies a partition.
type TopicIndex struct {
	Topic string
	Index int32
}

// Managed is a set of partitions. A nil one is empty.
type Managed struct {
	// Partitions has those with a Partition object, and Topics the partition count of each Topic by Kafka topic.
	Partitions map[TopicIndex]bool
	Topics     map[string]int32
	// Retained names an object with the deletion policy Retain for each topic that has one.
	Retained map[ident.UUID]string
}

// Has reports whether a partition is in the set.
func (m *Managed) Has(topic string, index int32) bool {
	return m != nil && (index < m.Topics[topic] || m.Partitions[TopicIndex{Topic: topic, Index: index}])
}

// Timestamp returns Now with the precision that the API server stores.
func (snap Snapshot) Timestamp() metav1.Time { return seconds(snap.Now) }

// PodIDs returns the node IDs of all pods in ascending order.
func (snap Snapshot) PodIDs() []int32 { return slices.Sorted(maps.Keys(snap.Pods)) }

// Node returns the node with the ID, if it is in Nodes.
func (snap Snapshot) Node(id int32) (specs.Node, bool) {
	if i := slices.IndexFunc(snap.Nodes, func(n specs.Node) bool { return n.ID == id }); i >= 0 {
		return snap.Nodes[i], true
	}
	return specs.Node{}, false
}

// Brokers returns the IDs of the nodes that hold data.
func (snap Snapshot) Brokers() map[ident.NodeID]bool {
	ids := map[ident.NodeID]bool{}
	for _, node := range snap.Nodes {
		if node.Role.HoldsData() {
			ids[ident.NodeID(node.ID)] = true
		}
	}
	return ids
}

// BrokerIDs returns the IDs of all brokers, including those that are being removed, in ascending order.
func (snap Snapshot) BrokerIDs() (ids []int32) {
	for _, id := range slices.Sorted(maps.Keys(snap.Brokers())) {
		ids = append(ids, int32(id))
	}
	return ids
}

// Address returns the host and port at which the operator and the nodes reach a node.
func Address(rs *resolved.ReplicaSet, id, port int32) string {
	return net.JoinHostPort(specs.Host(rs, id), strconv.Itoa(int(port)))
}
