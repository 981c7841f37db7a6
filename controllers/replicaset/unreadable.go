package replicaset

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// reportUnreadable replaces the reconciliation of a ReplicaSet whose spec lost a value in decoding. Applying the rest could
// restart the nodes without their resources, or skip the revocation of a CA. The status keeps what later reconciliations
// resume from, but none of the conditions, which the operator no longer checks.
func (r *Reconciler) reportUnreadable(ctx context.Context, rs *resolved.ReplicaSet, problem error) error {
	c := report.NewConditions(hwv1alpha1.KindReplicaSet, rs.Generation, rs.Status.Conditions, metav1.NewTime(time.Now().Truncate(time.Second)))
	for _, condition := range hwv1alpha1.ConditionTypes(hwv1alpha1.KindReplicaSet) {
		c.Omit(condition)
	}
	c.Set(hwv1alpha1.ReplicaSetReady, metav1.ConditionUnknown, hwv1alpha1.ReasonInvalidSpec, problem.Error())
	c.SummarizeReplicaSet()
	next := rs.Status
	next.ObservedGeneration, next.Conditions = rs.Generation, c.Done()
	if equality.Semantic.DeepEqual(rs.Status, next) {
		return nil
	}
	if err := r.Events.Write(ctx, hwv1alpha1.KindReplicaSet, rs.Object(), report.Event{
		Reason: hwv1alpha1.EventSpecNotApplied, Warning: true, Key: fmt.Sprint(rs.Generation, hwv1alpha1.ReasonInvalidSpec), Message: problem.Error(),
	}); err != nil {
		return err
	}
	return r.Statuses.Apply(ctx, rs.Object(), &next)
}
