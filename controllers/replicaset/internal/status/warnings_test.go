package status

import (
	"slices"
	"strings"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/nodeapi"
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

func TestEachProblemOfAClockIsAWarning(t *testing.T) {
	in := healthy()
	keys := map[string]bool{}
	for _, sinceMs := range []int64{1, 1, 2} {
		in.Reports = map[int32]nodeapi.Report{0: {Clock: nodeapi.ClockProblem{SinceMs: sinceMs, Message: "wrong"}}, 1: {}}
		got := Warnings(in)
		if len(got) != 1 || got[0].Reason != hwv1alpha1.EventClockSkewed || got[0].Message != "wrong" || !got[0].Warning {
			t.Fatalf("got %+v", got)
		}
		keys[got[0].Key] = true
	}
	if len(keys) != 2 {
		t.Errorf("2 problems have the keys %v", keys)
	}
}
