package status

import (
	"fmt"
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/listeners"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
)

// Warnings returns an event for everything that the spec requests and the operator has not done. A condition shows only
// its most urgent reason, so these derive from the observed state instead of the status.
func Warnings(in Input) []report.Event {
	var all []report.Event
	warn := func(reason, subject, message string) {
		all = append(all, report.Event{Reason: reason, Warning: true, Key: fmt.Sprintf("%d/%s", in.RS.Generation, subject), Message: message})
	}
	notApplied := func(reason, subject, message string) {
		warn(hwv1alpha1.EventSpecNotApplied, reason+"/"+subject, reason+": "+message)
	}
	for _, r := range in.Notes.Rejected {
		warn(hwv1alpha1.EventResourceRejected, r.Write.String(), r.Message())
	}
	for _, p := range in.Notes.Problems {
		if p.Reason != hwv1alpha1.ReasonStarting {
			notApplied(p.Reason, p.Message, p.Message)
		}
	}
	for _, message := range in.Notes.Skipped {
		notApplied(hwv1alpha1.ReasonSpecNotApplied, message, message)
	}
	for _, p := range in.Notes.Progress {
		switch p.Reason {
		case hwv1alpha1.ReasonScaleDownBlocked, hwv1alpha1.ReasonRollStalled, hwv1alpha1.ReasonPodStalled, hwv1alpha1.ReasonNodeUnreachable,
			hwv1alpha1.ReasonVolumeReplacementBlocked, hwv1alpha1.ReasonInvalidSpec, hwv1alpha1.ReasonRollbackRefused, hwv1alpha1.ReasonFullRestartRequired:
			notApplied(p.Reason, "", p.Message)
		case hwv1alpha1.ReasonOmissionHeld, hwv1alpha1.ReasonOutsideGrant:
			notApplied(p.Reason, p.Message, p.Message)
		case hwv1alpha1.ReasonVolumeTerminating:
			warn(hwv1alpha1.EventVolumeTerminating, p.Subject, p.Message)
		case hwv1alpha1.ReasonRollPaused:
			all = append(all, report.Event{Reason: hwv1alpha1.EventRollPaused, Key: fmt.Sprint(in.RS.Generation), Message: p.Message})
		}
	}
	if in.Voters.Reason == hwv1alpha1.ReasonVoterChangeBlocked {
		notApplied(in.Voters.Reason, "", in.Voters.Message)
	}
	for _, id := range slices.Sorted(maps.Keys(in.Reports)) {
		if clock := in.Reports[id].Clock; clock.Message != "" && observed.IsLive(in.Pods[id]) {
			all = append(all, report.Event{
				Reason: hwv1alpha1.EventClockSkewed, Warning: true, Key: fmt.Sprint(id, "/", clock.SinceMs), Message: clock.Message,
			})
		}
	}
	return append(all, listeners.Warnings(in.Snapshot)...)
}
