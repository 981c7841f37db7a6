package status

import (
	"slices"
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestSkippedWorkIsAWarningEvenIfAnotherReasonHasTheCondition(t *testing.T) {
	in := healthy()
	if got := Warnings(in); len(got) > 0 {
		t.Fatalf("a healthy ReplicaSet has warnings: %v", got)
	}
	in.Voters.Reason = hwv1alpha1.ReasonVoterChangeBlocked
	for _, reason := range []string{hwv1alpha1.ReasonScaleDownBlocked, hwv1alpha1.ReasonPodsOutdated, hwv1alpha1.ReasonRollStalled} {
		in.Notes.Report(reason, "", "message")
	}
	var got []string
	for _, event := range Warnings(in) {
		if reason, _, _ := strings.Cut(event.Message, ":"); event.Warning {
			got = append(got, reason)
		}
	}
	if want := []string{"ScaleDownBlocked", "RollStalled", "VoterChangeBlocked"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
