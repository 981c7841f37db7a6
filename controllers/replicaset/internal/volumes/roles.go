//go:build ignore

package replicaset

import (
	"context"
	"slices"
	"strconv"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// annotationVoter records on a broker's PVC whether the broker is a voter, once that differs from its role at creation.
const annotationVoter = "replication.highwater.dev/voter"

// roleWith returns the role that a node must run with. In Combined mode, a broker stays a voter until it has left the
// voter set, whatever the spec requests. A ReplicaSet that adopts PVCs cannot read the voter set before a majority of
// it runs, so until then the PVCs decide.
func (o owned) roleWith(rs *hwv1alpha1.ReplicaSet, node specs.Node, voters []int32) hwv1alpha1.NodeRole {
	if rs.Spec.Quorum.Mode != hwv1alpha1.QuorumCombined || node.Role != hwv1alpha1.RoleData {
		return node.Role
	}
	if c := o.claims[node.ID]; slices.Contains(voters, node.ID) || len(voters) == 0 && c.Formatted && c.lastRanAsVoter() {
		return hwv1alpha1.RoleCombined
	}
	return node.Role
}

func (c claim) lastRanAsVoter() bool {
	if votes, err := strconv.ParseBool(c.Annotations[annotationVoter]); err == nil {
		return votes
	}
	return c.First || c.Annotations[specs.AnnotationJoins] == "true"
}

// recordVoters updates annotationVoter on the PVCs of brokers whose role has changed.
func (r *Reconciler) recordVoters(ctx context.Context, f *facts) error {
	for _, node := range f.nodes {
		c, exists := f.found.claims[node.ID]
		if !exists || !node.Role.HoldsData() || c.lastRanAsVoter() == node.Role.Votes() {
			continue
		}
		changed := c.DeepCopy()
		changed.Annotations[annotationVoter] = strconv.FormatBool(node.Role.Votes())
		if _, err := r.patchClaim(ctx, verbAnnotate, &c, changed, &f.problems); err != nil {
			return err
		}
		f.found.claims[node.ID] = c
	}
	return nil
}
