package partition

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestPartitionOfAMirrorRaisesNoWarningAboutItsSpec(t *testing.T) {
	for kind, want := range map[string]int{hwv1alpha1.KindMirror: 0, "Other": 1} {
		members := []hwv1alpha1.Partition{member(0, nil)}
		members[0].OwnerReferences = []metav1.OwnerReference{
			{APIVersion: hwv1alpha1.GroupVersion.String(), Kind: kind, Controller: new(true)},
		}
		f := facts{p: &members[0]}
		f.state.Image = image(1, nil)
		f.judge(members, true)
		next := hwv1alpha1.PartitionStatus{Origin: hwv1alpha1.OriginAdopted, Config: map[string]string{"retention.ms": "5"}}
		if got := specWarnings(&f, &next); len(got) != want {
			t.Errorf("owner %s: got the warnings %+v, want %d", kind, got, want)
		}
	}
}
