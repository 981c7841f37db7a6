package topic

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestAConflictStallsATopicOnlyOnceItStallsThePartition(t *testing.T) {
	for _, want := range []string{hwv1alpha1.ConditionReconciling, hwv1alpha1.ConditionStalled} {
		o := created(nil)
		p := newChild(o.t, 0, "orders-0")
		p.Status.Conditions = []metav1.Condition{
			{Type: hwv1alpha1.PartitionAccepted, Status: metav1.ConditionFalse, Reason: hwv1alpha1.ReasonConflictingConfig},
			{Type: want, Status: metav1.ConditionTrue},
		}
		o.children = map[int32]*hwv1alpha1.Partition{0: p}
		got := status(o, rejection{}, outcome{}, rejection{}, metav1.Unix(1, 0)).Conditions
		if !meta.IsStatusConditionTrue(got, want) || meta.FindStatusCondition(got, hwv1alpha1.TopicAccepted).Reason != hwv1alpha1.ReasonConflictingConfig {
			t.Errorf("not %s with ConflictingConfig: %+v", want, got)
		}
	}
}
