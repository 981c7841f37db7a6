package partition

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestEveryCompactionProblemHasARemedy(t *testing.T) {
	for _, row := range hwv1alpha1.ConditionTable {
		if row.Type != hwv1alpha1.PartitionCompacted {
			continue
		}
		object, r := &hwv1alpha1.Partition{}, &Report{}
		object.Status.Conditions = []metav1.Condition{{Type: row.Type, Status: row.Status, Reason: row.Reason, Message: "broker 1: cause"}}
		diagnoseObject(&observed{object: object}, r)
		var want []string
		if row.Status == metav1.ConditionFalse {
			want = []string{"Compaction has a problem (" + row.Reason + ") on broker 1: cause."}
		}
		if !slices.Equal(r.Problems, want) || len(r.Remedies) != len(want) {
			t.Errorf("%s: problems %q, remedies %q", row.Reason, r.Problems, r.Remedies)
		}
	}
}
