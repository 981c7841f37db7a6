package specs

import (
	"fmt"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// Labels of what belongs to a ReplicaSet.
const (
	labelPrefix    = "replication.highwater.dev/"
	labelManagedBy = "app.kubernetes.io/managed-by"
	labelComponent = "app.kubernetes.io/component"

	// LabelReplicaSet has the name of the ReplicaSet.
	LabelReplicaSet = labelPrefix + "replicaset"
	// LabelReplicaSetUID has its UID; claims are found by it, since they have no owner reference.
	LabelReplicaSetUID = labelPrefix + "replicaset-uid"
	// LabelNodeID has the id of the node.
	LabelNodeID = labelPrefix + "node-id"
	// LabelRole has data, voter or combined.
	LabelRole = labelPrefix + "role"
	// LabelRestrictedMetrics is "true" on the pod of a broker that enforces ACLs, and therefore exports the metrics of
	// topics and groups only to the viewer.
	LabelRestrictedMetrics = labelPrefix + "restricted-metrics"
)

// Annotations of claims and pods.
const (
	// AnnotationClusterID is, on a claim, the id of the cluster that the volume belongs to. (Ids may begin with a
	// dash or an underscore, which a label's value may not.)
	AnnotationClusterID = labelPrefix + "cluster-id"
	// AnnotationDirectoryID is, on a claim, the id of the directory on the volume.
	AnnotationDirectoryID = labelPrefix + "directory-id"
	// AnnotationNamespace is, on a PVC, the namespace that the addresses in the volume's metadata log refer to.
	AnnotationNamespace = labelPrefix + "namespace"
	// AnnotationFormatted stands on a claim once the cluster has seen the node with this directory. From then on
	// no pod on it is permitted to format an empty volume.
	AnnotationFormatted = labelPrefix + "formatted"
	// AnnotationFirstVoters has, on the claim of one of the first voters, how many those are. A voter without it joins:
	// it is added to the quorum that the first ones formed.
	AnnotationFirstVoters = labelPrefix + "first-voters"
	// AnnotationJoins stands on the claim of a voter that joins.
	AnnotationJoins = labelPrefix + "joins"
	// AnnotationFormatPermit has, on a pod, the directory id with which it may format an empty volume.
	AnnotationFormatPermit = labelPrefix + "format-permit"
	// AnnotationRevision has, on a pod, the revision of the spec that it was made from.
	AnnotationRevision = labelPrefix + "revision"
	// AnnotationRestartedAt is, on a pod, the value of spec.restartedAt when the pod was created.
	AnnotationRestartedAt = labelPrefix + "restarted-at"
	// AnnotationRackKey is, on a broker's pod, the Node label that holds its rack. The broker waits for AnnotationRack.
	AnnotationRackKey = labelPrefix + "rack-key"
	// AnnotationRack is, on a scheduled broker's pod, its rack, or "none:" followed by the reason why it has none.
	AnnotationRack = labelPrefix + "rack"
)

// ManagedBy is the value of app.kubernetes.io/managed-by on all that the operator makes.
const ManagedBy = "highwater-operator"

// Ports of a node.
const (
	PortExternal         = hwv1alpha1.DefaultOpenPort
	PortController int32 = 9093
	PortInternal   int32 = 9094
	PortHTTP       int32 = 9095
)

// PeerPorts maps the ports that every node can have to their names in the pod spec. Do not modify it.
var PeerPorts = map[int32]string{PortController: "controller", PortInternal: "internal", PortHTTP: "http"}

// FirstVoterID is the node id of the first dedicated voter; data nodes count from 0.
const FirstVoterID int32 = 1000

// Node is one node that a ReplicaSet wants.
type Node struct {
	ID   int32
	Role hwv1alpha1.NodeRole
}

// Nodes returns the nodes that the spec wants, in the order of their ids. In Combined mode, the roles are those of a new
// cluster: the operator chooses later voters by their racks, and status.nodes has the result.
func Nodes(rs *resolved.ReplicaSet) []Node {
	var nodes []Node
	combined := rs.Spec.Quorum.Mode == hwv1alpha1.QuorumCombined
	for i, id := range rs.BrokerIDs() {
		role := hwv1alpha1.RoleData
		if combined && i < int(rs.Spec.Quorum.Voters) {
			role = hwv1alpha1.RoleCombined
		}
		nodes = append(nodes, Node{ID: id, Role: role})
	}
	if !combined {
		for i := range rs.Spec.Quorum.Voters {
			nodes = append(nodes, Node{ID: FirstVoterID + i, Role: hwv1alpha1.RoleVoter})
		}
	}
	return nodes
}

// RoleOf returns the role that a node of this id has in Nodes, also when the spec no longer wants it.
func RoleOf(rs *resolved.ReplicaSet, id int32) hwv1alpha1.NodeRole {
	switch {
	case id >= FirstVoterID:
		return hwv1alpha1.RoleVoter
	case slices.Contains(Nodes(rs), Node{ID: id, Role: hwv1alpha1.RoleCombined}):
		return hwv1alpha1.RoleCombined
	default:
		return hwv1alpha1.RoleData
	}
}

// PodName is the name of a node's pod.
func PodName(rs metav1.Object, id int32) string { return fmt.Sprintf("%s-%d", rs.GetName(), id) }

// ClaimName is the name of a node's PersistentVolumeClaim.
func ClaimName(rs metav1.Object, id int32) string {
	return fmt.Sprintf("data-%s-%d", rs.GetName(), id)
}

// NodesServiceName is the name of the headless Service that gives each pod its DNS name.
func NodesServiceName(rs metav1.Object) string { return rs.GetName() + "-nodes" }

// BootstrapServiceName is the name of the Service that clients connect to first.
func BootstrapServiceName(rs metav1.Object) string { return rs.GetName() + "-bootstrap" }

// ConfigMapName is the name of the ConfigMap that all nodes share.
func ConfigMapName(rs metav1.Object) string { return rs.GetName() + "-nodes" }

// BudgetName is the name of the PodDisruptionBudget.
func BudgetName(rs metav1.Object) string { return rs.GetName() + "-nodes" }

// Host is the DNS name of a node's pod. It stays when the pod's address changes, which is why it may stand in the
// metadata log.
func Host(rs metav1.Object, id int32) string {
	return fmt.Sprintf("%s.%s.%s.svc", PodName(rs, id), NodesServiceName(rs), rs.GetNamespace())
}

// BootstrapAddress is where clients of the same Kubernetes cluster connect.
func BootstrapAddress(rs metav1.Object) string {
	return fmt.Sprintf("%s.%s.svc:%d", BootstrapServiceName(rs), rs.GetNamespace(), PortExternal)
}

// component is the role as it stands in labels.
func component(role hwv1alpha1.NodeRole) string {
	switch role {
	case hwv1alpha1.RoleVoter:
		return "voter"
	case hwv1alpha1.RoleCombined:
		return "combined"
	default:
		return "data"
	}
}

// setLabels are on every object of a ReplicaSet.
func setLabels(rs metav1.Object) map[string]string {
	return map[string]string{
		"app.kubernetes.io/name":     "highwater",
		"app.kubernetes.io/instance": rs.GetName(),
		labelManagedBy:               ManagedBy,
		LabelReplicaSet:              rs.GetName(),
	}
}

// nodeLabels are on the pod and the claim of a node.
func nodeLabels(rs metav1.Object, node Node) map[string]string {
	labels := setLabels(rs)
	labels[labelComponent] = component(node.Role)
	labels[LabelNodeID] = strconv.Itoa(int(node.ID))
	labels[LabelRole] = component(node.Role)
	return labels
}

// AllNodesSelector finds the pods of every node.
func AllNodesSelector(rs metav1.Object) map[string]string {
	return map[string]string{"app.kubernetes.io/name": "highwater", LabelReplicaSet: rs.GetName()}
}

// DataNodesSelector finds the data nodes' pods; it is the selector of the scale subresource.
func DataNodesSelector(rs metav1.Object) string {
	return fmt.Sprintf("%s=%s,%s in (data,combined)", LabelReplicaSet, rs.GetName(), LabelRole)
}
