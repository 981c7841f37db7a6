package partition

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestPartitionOfAMirrorRaisesNoWarningAboutItsSpec(t *testing.T) {
	statuses := map[string]hwv1alpha1.PartitionStatus{
		"rejected": {Conditions: []metav1.Condition{
			{Type: hwv1alpha1.PartitionAccepted, Status: metav1.ConditionFalse, Reason: hwv1alpha1.ReasonConflictingConfig},
		}},
		"held": {Conditions: []metav1.Condition{
			{Type: hwv1alpha1.PartitionAccepted, Status: metav1.ConditionTrue, Reason: hwv1alpha1.ReasonOmissionHeld},
			{Type: hwv1alpha1.ConditionStalled, Status: metav1.ConditionTrue},
		}},
	}
	for kind, want := range map[string]int{hwv1alpha1.KindMirror: 0, "Other": 1} {
		members := []hwv1alpha1.Partition{member(0, nil)}
		members[0].OwnerReferences = []metav1.OwnerReference{
			{APIVersion: hwv1alpha1.GroupVersion.String(), Kind: kind, Controller: new(true)},
		}
		f := facts{p: &members[0], set: newHarness(t).api.set}
		f.state.Image = image(1, nil)
		f.judge(members, true)
		for name, next := range statuses {
			if got := specWarnings(&f, &next); len(got) != want {
				t.Errorf("%s, owner %s: got the warnings %+v, want %d", name, kind, got, want)
			}
		}
	}
}
