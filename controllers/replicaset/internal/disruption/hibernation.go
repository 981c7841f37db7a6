package disruption

import (
	"context"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Hibernate stops the pods if the spec requests it. hibernating is false if it does not, or if the gate objects. Voters
// stop after the other brokers, whose controlled shutdown needs the quorum.
//
// While hibernating is true, the caller must create no pods and run no other operation.
func Hibernate(ctx context.Context, api *kube.API, snap observed.Snapshot) (hibernating bool, err error) {
	if !snap.RS.Spec.Hibernate {
		return false, nil
	}
	ids := snap.PodIDs()
	var all []ident.NodeID
	for _, id := range ids {
		all = append(all, ident.NodeID(id))
	}
	verdict := NewView(snap, voters.Step{}).StopAll(all...)
	if verdict.Obstacle() != "" {
		api.Notes.Skip("spec.hibernate is not applied yet: %s", verdict.Obstacle())
		return false, nil
	}
	if len(ids) == 0 {
		return true, nil
	}
	api.Notes.Report(hwv1alpha1.ReasonHibernating, "Hibernating", "stopping nodes %s", findings.ListIDs(ids))
	brokers := slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return observed.ListensAsVoter(snap.Pods[id]) })
	if len(brokers) > 0 {
		ids = brokers
	}
	for _, id := range ids {
		if pod := snap.Pods[id]; observed.IsLive(pod) {
			if err := DeleteLivingPod(ctx, api, verdict, pod, hwv1alpha1.EventNodeStopping, "spec.hibernate is true"); err != nil {
				return true, err
			}
		}
	}
	return true, nil
}
