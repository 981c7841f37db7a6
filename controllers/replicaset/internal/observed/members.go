package observed

import (
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Members computes Nodes and Surplus from the pods, PVCs and metadata. Besides the nodes in the spec, a voter must keep
// running until it has left the voter set, and a broker until it has been emptied and unregistered.
//
// A broker has the role Combined only if it votes now. WithVoters adds those that are to vote.
func (snap Snapshot) Members() (all []specs.Node, surplus []int32) {
	rs, state := snap.RS, snap.State
	voters := KnownVoters(rs, state)
	all = specs.Nodes(rs)
	// The value is true for nodes in the status. That includes brokers that have lost their PVC but still have replicas.
	unwanted := map[int32]bool{}
	for id := range snap.Claims {
		unwanted[id] = false
	}
	for id := range snap.Pods {
		unwanted[id] = false
	}
	for _, node := range rs.Status.Nodes {
		unwanted[node.ID] = true
	}
	for i := range all {
		delete(unwanted, all[i].ID)
		all[i].Role = snap.roleWith(all[i], voters)
	}
	for _, id := range slices.Sorted(maps.Keys(unwanted)) {
		node, inStatus := specs.Node{ID: id, Role: specs.RoleOf(rs, id)}, unwanted[id]
		node.Role = snap.roleWith(node, voters)
		if node.Role == hwv1alpha1.RoleVoter {
			if c, exists := snap.Claims[id]; exists && c.DeletionTimestamp.IsZero() && (len(voters) == 0 || slices.Contains(voters, id)) {
				all = append(all, node)
			}
			continue
		}
		if snap.Pods[id] != nil || node.Role.Votes() || state.Image == nil && inStatus || state.Image != nil && isMember(state.Image, id) {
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

// WithVoters returns the snapshot with WantedVoters set, and with the role Combined for the brokers among them.
func (snap Snapshot) WithVoters(wanted []int32) Snapshot {
	snap.WantedVoters, snap.Nodes = wanted, slices.Clone(snap.Nodes)
	for i, node := range snap.Nodes {
		if node.Role.HoldsData() && slices.Contains(wanted, node.ID) {
			snap.Nodes[i].Role = hwv1alpha1.RoleCombined
		}
	}
	return snap
}

// roleWith returns the role that the current voter set requires. In Combined mode, a broker stays a voter until it has left the
// voter set, whatever the spec requests. A ReplicaSet that adopts PVCs cannot read the voter set before a majority of
// it runs, so until then the PVCs decide.
func (snap Snapshot) roleWith(node specs.Node, voters []int32) hwv1alpha1.NodeRole {
	if snap.RS.Spec.Quorum.Mode != hwv1alpha1.QuorumCombined || !node.Role.HoldsData() {
		return node.Role
	}
	if c := snap.Claims[node.ID]; slices.Contains(voters, node.ID) || len(voters) == 0 && c.Formatted && c.LastRanAsVoter() {
		return hwv1alpha1.RoleCombined
	}
	return hwv1alpha1.RoleData
}

// KnownVoters returns the IDs of the committed voters, or else those in the stored status. It is empty if the voter set
// has never been read.
func KnownVoters(rs *resolved.ReplicaSet, state cluster.State) []int32 {
	ids := VoterIDs(state.Voters)
	if len(ids) == 0 && rs.Status.Quorum != nil {
		ids = slices.Clone(rs.Status.Quorum.Voters)
	}
	return ids
}

// VoterIDs returns the node IDs of voters.
func VoterIDs(voters []cluster.Voter) []int32 {
	var ids []int32
	for _, v := range voters {
		ids = append(ids, int32(v.ID))
	}
	return ids
}

// VoterOf returns the voter that runs on a volume.
func VoterOf(identity specs.Identity) cluster.Voter {
	return cluster.Voter{ID: ident.NodeID(identity.NodeID), DirectoryID: identity.DirectoryID}
}

// ListVoters formats the IDs of voters for a message.
func ListVoters(voters []cluster.Voter) string { return findings.ListIDs(VoterIDs(voters)) }

// Removing lists the brokers that the stored status marks as being removed. The caller may modify the result.
func (snap Snapshot) Removing() (ids []int32) {
	for _, node := range snap.RS.Status.Nodes {
		if node.Removing {
			ids = append(ids, node.ID)
		}
	}
	return ids
}
