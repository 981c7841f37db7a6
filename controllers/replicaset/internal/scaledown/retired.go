//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
)

// removeRetired cleans up after nodes that have left the cluster: it deletes the pods of removed voters, and applies
// storage.retention to the PVCs of removed voters and brokers. A retained PVC is reused if its node is added again.
func (o *operator) removeRetired(ctx context.Context) error {
	f := o.f
	if !f.confirmed() || len(f.state.Voters) == 0 {
		return nil
	}
	retired := func(id int32) bool {
		if _, stays := f.node(id); stays || slices.Contains(idsOf(f.state.Voters), id) {
			return false
		}
		// An addition that is appended but not committed may need this very voter in order to commit.
		if slices.ContainsFunc(f.quorum.Voters, func(v cluster.ReplicaState) bool { return v.ID == ident.NodeID(id) }) {
			f.ops.report(hwv1alpha1.ReasonVotersChanging, "", "waiting for the addition of voter %d to commit before removing it", id)
			f.ops.recheckAfter(activePoll)
			return false
		}
		return true
	}
	for _, id := range sortedIDs(f.found.pods) {
		if pod := f.found.pods[id]; isLive(pod) && retired(id) {
			verdict := o.view.Stop(ident.NodeID(id))
			if !verdict.Allowed() {
				f.ops.report(hwv1alpha1.ReasonVotersChanging, "", "cannot delete pod %s yet: %s", pod.Name, verdict.Obstacle())
				f.ops.recheckAfter(activePoll)
				continue
			}
			why := fmt.Sprintf("voter %d is no longer in the spec or the quorum; current voters: %s", id, voterIDs(f.state.Voters))
			if err := o.deleteLivingPod(ctx, f, verdict, pod, hwv1alpha1.EventNodeRetired, why); err != nil {
				return err
			}
		}
	}
	for _, id := range sortedIDs(f.found.claims) {
		if c := f.found.claims[id]; deletesVolumes(f.rs) && c.DeletionTimestamp.IsZero() && f.found.pods[id] == nil && retired(id) {
			if err := o.deleteClaim(ctx, f.rs, c, &f.problems); err != nil {
				return err
			}
		}
	}
	return nil
}
