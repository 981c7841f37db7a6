package status

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
	"github.com/highwater-io/highwater/controllers/report"
)

// tolerate keeps the obstacles that may still pass by themselves from stalling the ReplicaSet. It must follow
// setProgressing.
func tolerate(c *report.Conditions, in Input, counts *hwv1alpha1.PartitionCounts) {
	for _, claim := range in.Claims {
		if claim.Recovers() && volumes.RecoveryObstacle(in.Snapshot, claim) == "" { // The missing PVCs are recreated once this voter has recovered the quorum.
			c.Tolerate(hwv1alpha1.ReasonVolumeLost)
		}
	}
	// The delays below restart with the operator, which must not end a stall.
	if was := meta.FindStatusCondition(in.RS.Status.Conditions, hwv1alpha1.ConditionStalled); was != nil &&
		was.Status == metav1.ConditionTrue && was.ObservedGeneration == in.RS.Generation {
		return
	}
	young := func(since time.Time, delay time.Duration) bool { return in.Now.Sub(since) < delay }
	for reason, expansion := range map[string]bool{hwv1alpha1.ReasonResourceRejected: false, hwv1alpha1.ReasonVolumeExpansionRefused: true} {
		causes := slices.DeleteFunc(slices.Clone(in.Notes.Rejected), func(r findings.Rejection) bool { return (r.Write.Verb == findings.Expand) != expansion })
		lasting := func(r findings.Rejection) bool { return !young(r.Since, r.Patience) }
		if len(causes) > 0 && !slices.ContainsFunc(causes, lasting) {
			c.Tolerate(reason)
		}
	}
	// Only a quorum leader's metadata shows whether a missing PVC can be replaced.
	if !in.Confirmed() && (in.State.Reach == cluster.Following || young(in.State.Since, report.RetryDelay)) {
		c.Tolerate(hwv1alpha1.ReasonVolumeLost)
	}
	if c.Get(hwv1alpha1.ReplicaSetReplicasAvailable).Reason == hwv1alpha1.ReasonReadinessGateUnmet {
		c.Tolerate(hwv1alpha1.ReasonReplicasUnavailable) // Reconciling, until the gate is true or PodStalled is reported.
	}
	if c.Get(hwv1alpha1.ReplicaSetProgressing).Reason == hwv1alpha1.ReasonRouteNotAccepted {
		c.TolerateFor(hwv1alpha1.ReplicaSetProgressing, report.RetryDelay)
	}
	// Another replication factor or assignment may have been applied together with the ReplicaSet.
	if reason := c.Get(hwv1alpha1.ReplicaSetProgressing).Reason; reason == hwv1alpha1.ReasonScaleDownBlocked || reason == hwv1alpha1.ReasonVolumeReplacementBlocked {
		c.TolerateFor(hwv1alpha1.ReplicaSetProgressing, report.ApplyDelay)
		if counts != nil && counts.Reassigning > 0 {
			c.Tolerate(reason)
		}
	}
}
