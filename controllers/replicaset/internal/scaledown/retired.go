package scaledown

import (
	"context"
	"fmt"
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/retention"
	"github.com/highwater-io/highwater/pkg/ident"
)

// RemoveRetired cleans up after nodes that have left the cluster: it deletes the pods of removed voters, and applies
// storage.retention to the PVCs of removed voters and brokers. A retained PVC is reused if its node is added again.
func RemoveRetired(ctx context.Context, api *kube.API, snap observed.Snapshot, view disruption.View) error {
	if !snap.Confirmed() || len(snap.State.Voters) == 0 {
		return nil
	}
	retired := func(id int32) bool {
		if _, stays := snap.Node(id); stays || slices.Contains(observed.VoterIDs(snap.State.Voters), id) {
			return false
		}
		// An addition that is appended but not committed may need this very voter in order to commit.
		if slices.ContainsFunc(snap.Quorum.Voters, func(v cluster.ReplicaState) bool { return v.ID == ident.NodeID(id) }) {
			api.Notes.Report(hwv1alpha1.ReasonVotersChanging, "", "waiting for the addition of voter %d to commit before removing it", id)
			api.Notes.RecheckAfter(findings.ActivePoll)
			return false
		}
		return true
	}
	for _, id := range snap.PodIDs() {
		if pod := snap.Pods[id]; observed.IsLive(pod) && retired(id) {
			verdict := view.Stop(ident.NodeID(id))
			if !verdict.Allowed() {
				api.Notes.Report(hwv1alpha1.ReasonVotersChanging, "", "cannot delete pod %s yet: %s", pod.Name, verdict.Obstacle())
				api.Notes.RecheckAfter(findings.ActivePoll)
				continue
			}
			why := fmt.Sprintf("voter %d is no longer in the spec or the quorum; current voters: %s", id, observed.ListVoters(snap.State.Voters))
			if err := disruption.DeleteLivingPod(ctx, api, verdict, pod, hwv1alpha1.EventNodeRetired, why); err != nil {
				return err
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(snap.Claims)) {
		if c := snap.Claims[id]; retention.DeletesVolumes(snap.RS) && c.DeletionTimestamp.IsZero() && snap.Pods[id] == nil && retired(id) {
			if err := retention.DeleteClaim(ctx, api, c); err != nil {
				return err
			}
		}
	}
	return nil
}
