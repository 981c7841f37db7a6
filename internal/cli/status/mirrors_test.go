package status

import (
	"errors"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

func mirrorWith(name string, caughtUp metav1.ConditionStatus, reason, message string) hwv1alpha1.Mirror {
	return hwv1alpha1.Mirror{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: hwv1alpha1.MirrorStatus{
		Conditions: []metav1.Condition{{Type: hwv1alpha1.MirrorCaughtUp, Status: caughtUp, Reason: reason, Message: message}},
	}}
}

func TestMirrorsAreShownAndDoNotAffectTheHealth(t *testing.T) {
	o := withISR(0, 1, 2)
	o.mirrors = []hwv1alpha1.Mirror{
		mirrorWith("a", metav1.ConditionTrue, hwv1alpha1.ReasonCaughtUp, ""), mirrorWith("b", metav1.ConditionFalse, hwv1alpha1.ReasonLagging, "behind"),
	}
	r := snapshotOf(o).Report
	for _, want := range []string{"conditions.md", "Health:      Healthy\n", "Mirrors:     a (CaughtUp), b (Lagging)\n", "Not caught up:\n  - Mirror b (Lagging): behind\n"} {
		if got := text(testLayout, r); !strings.Contains(got, want) {
			t.Errorf("%q is missing from:\n%s", want, got)
		}
	}
}

func TestMirrorWithoutACurrentVerdictIsNotCaughtUp(t *testing.T) {
	changed, rejected := mirrorWith("changed", metav1.ConditionTrue, hwv1alpha1.ReasonCaughtUp, ""), mirrorWith("rejected", metav1.ConditionUnknown, hwv1alpha1.ReasonNotAccepted, "")
	changed.Generation++
	rejected.Status.Conditions = append(rejected.Status.Conditions,
		metav1.Condition{Type: hwv1alpha1.MirrorAccepted, Status: metav1.ConditionFalse, Reason: hwv1alpha1.ReasonInvalidSpec, Message: "why"})
	o := withISR(0, 1, 2)
	o.mirrors = []hwv1alpha1.Mirror{changed, {ObjectMeta: metav1.ObjectMeta{Name: "new"}}, rejected}
	const unreported = "the operator has not reported on the current spec"
	want := []Mirror{{"changed", false, hwv1alpha1.ReasonPending, unreported}, {"new", false, hwv1alpha1.ReasonPending, unreported}, {"rejected", false, hwv1alpha1.ReasonInvalidSpec, "why"}}
	if got := snapshotOf(o).Report.Mirrors; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestUnreadableMirrorsAreOnlyANote(t *testing.T) {
	o := withISR(0, 1, 2)
	o.mirrorsErr = errors.New("list Mirrors: forbidden")
	if r := snapshotOf(o).Report; r.Health != Healthy || !slices.Equal(r.Notes, []string{"The report is incomplete: list Mirrors: forbidden."}) {
		t.Errorf("the health is %s, with the notes %q", r.Health, r.Notes)
	}
}

func TestAMirroredPartitionIsManagedUntilItsPromotion(t *testing.T) {
	for state, want := range map[mirrorlink.State]int32{mirrorlink.Copying: 0, mirrorlink.Promoted: 1} {
		o, link := withISR(0, 1, 2), mirrorlink.Link{Serial: 1, Mirror: "m", State: state}
		o.partitions = nil
		o.metadata.Image = imagetest.WithConfig(o.metadata.Image, "t0", mirrorlink.ConfigName, link.String())
		if got := counts(o, partitionStates(o)).Unmanaged; got != want {
			t.Errorf("%s: %d unmanaged partitions, want %d", state, got, want)
		}
	}
}
