//go:build ignore

package replicaset

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// owned is what belongs to a ReplicaSet, listed once in a pass.
type owned struct {
	// pods by node id, those under deletion included.
	pods map[int32]*corev1.Pod
	// claims by node id, those under deletion included.
	claims map[int32]claim
	// foreign are the PVCs that have a node's name but were not adopted, by node id.
	foreign map[int32]claim
	// unidentified has the running nodes whose PVC exists but has lost its identity labels or annotations.
	unidentified map[int32]bool
	// formatted is true if any volume of the cluster has been used.
	formatted bool
}

// claim is a PersistentVolumeClaim of the set and what it says of itself.
type claim struct {
	*corev1.PersistentVolumeClaim
	specs.Identity
}

func (c claim) boundTo(rs *hwv1alpha1.ReplicaSet) bool {
	return c.Labels[specs.LabelReplicaSetUID] == string(rs.UID)
}

// awaitsDeletion reports whether the PVC of a deleted ReplicaSet is terminating or left to the garbage collector.
func (c claim) awaitsDeletion() bool {
	owner := metav1.GetControllerOf(c)
	return !c.DeletionTimestamp.IsZero() || owner != nil && specs.IsReplicaSetReference(owner)
}

// listPods returns the pods that rs owns, by node id.
func listPods(ctx context.Context, reader client.Reader, rs *hwv1alpha1.ReplicaSet) (map[int32]*corev1.Pod, error) {
	var list corev1.PodList
	if err := reader.List(ctx, &list, client.InNamespace(rs.Namespace), client.MatchingLabels(specs.AllNodesSelector(rs))); err != nil {
		return nil, fmt.Errorf("list pods of ReplicaSet %s: %w", client.ObjectKeyFromObject(rs), err)
	}
	pods := map[int32]*corev1.Pod{}
	for i := range list.Items {
		pod := &list.Items[i]
		id, err := strconv.ParseInt(pod.Labels[specs.LabelNodeID], 10, 32)
		if err == nil && specs.IsOwner(rs, pod) && pod.Name == specs.PodName(rs, int32(id)) {
			pods[int32(id)] = pod
		}
	}
	return pods, nil
}

// listClaims returns the PVCs of rs and of earlier ReplicaSets with its name, ordered by node id.
func listClaims(ctx context.Context, reader client.Reader, rs *hwv1alpha1.ReplicaSet) ([]claim, error) {
	var list corev1.PersistentVolumeClaimList
	if err := reader.List(ctx, &list, client.InNamespace(rs.Namespace), client.MatchingLabels{specs.LabelReplicaSet: rs.Name}); err != nil {
		return nil, fmt.Errorf("list PVCs of ReplicaSet %s: %w", client.ObjectKeyFromObject(rs), err)
	}
	var claims []claim
	for i := range list.Items {
		if identity, ok := specs.RetainedClaimIdentity(rs, &list.Items[i]); ok {
			claims = append(claims, claim{&list.Items[i], identity})
		}
	}
	slices.SortFunc(claims, func(a, b claim) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return claims, nil
}

// nodes returns the nodes that the spec wants, and those that must keep running until they have been removed: a voter
// until it has left the voter set, and a broker until it has been emptied and unregistered. surplus lists those brokers.
func (o owned) nodes(rs *hwv1alpha1.ReplicaSet, state cluster.State) (all []specs.Node, surplus []int32) {
	voters := knownVoters(rs, state)
	all = specs.Nodes(rs)
	// The value is true for nodes in the status. That includes brokers that have lost their PVC but still have replicas.
	unwanted := map[int32]bool{}
	for id := range o.claims {
		unwanted[id] = false
	}
	for id := range o.pods {
		unwanted[id] = false
	}
	for _, node := range rs.Status.Nodes {
		unwanted[node.ID] = true
	}
	for i := range all {
		delete(unwanted, all[i].ID)
		all[i].Role = o.roleWith(rs, all[i], voters)
	}
	for _, id := range sortedIDs(unwanted) {
		node, inStatus := specs.Node{ID: id, Role: specs.RoleOf(rs, id)}, unwanted[id]
		node.Role = o.roleWith(rs, node, voters)
		if node.Role == hwv1alpha1.RoleVoter {
			if c, exists := o.claims[id]; exists && c.DeletionTimestamp.IsZero() && (len(voters) == 0 || slices.Contains(voters, id)) {
				all = append(all, node)
			}
			continue
		}
		if o.pods[id] != nil || node.Role.Votes() || state.Image == nil && inStatus || state.Image != nil && isMember(state.Image, id) {
			all, surplus = append(all, node), append(surplus, id)
		}
	}
	return all, surplus
}

// isMember reports whether a broker is registered or has a replica.
func isMember(image *metadata.Image, id int32) bool {
	if _, registered := image.Broker(ident.NodeID(id)); registered {
		return true
	}
	for topic := range image.Topics() {
		for _, p := range topic.Partitions() {
			if slices.Contains(p.Replicas, ident.NodeID(id)) {
				return true
			}
		}
	}
	return false
}
