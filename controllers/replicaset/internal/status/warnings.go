//go:build ignore

package replicaset

import (
	"context"
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// warnings returns an event for everything that the spec requests and the operator has not done. A condition shows only
// its most urgent reason, so these derive from the observed state instead of the status.
func warnings(f facts) []report.Event {
	var all []report.Event
	warn := func(reason, subject, message string) {
		all = append(all, report.Event{Reason: reason, Warning: true, Key: fmt.Sprintf("%d/%s", f.rs.Generation, subject), Message: message})
	}
	notApplied := func(reason, subject, message string) {
		warn(hwv1alpha1.EventSpecNotApplied, reason+"/"+subject, reason+": "+message)
	}
	for _, r := range f.problems.rejected {
		warn(hwv1alpha1.EventResourceRejected, r.write.String(), r.message())
	}
	for _, p := range f.problems.all {
		if p.reason != hwv1alpha1.ReasonStarting {
			notApplied(p.reason, p.message, p.message)
		}
	}
	for _, message := range f.problems.skipped {
		notApplied(hwv1alpha1.ReasonSpecNotApplied, message, message)
	}
	for _, p := range f.ops.progress {
		switch p.reason {
		case hwv1alpha1.ReasonScaleDownBlocked, hwv1alpha1.ReasonRollStalled, hwv1alpha1.ReasonNodeUnreachable:
			notApplied(p.reason, "", p.message)
		case hwv1alpha1.ReasonVolumeTerminating:
			warn(hwv1alpha1.EventVolumeTerminating, p.subject, p.message)
		case hwv1alpha1.ReasonRollPaused:
			all = append(all, report.Event{Reason: hwv1alpha1.EventRollPaused, Key: fmt.Sprint(f.rs.Generation), Message: p.message})
		}
	}
	if f.voters.reason == hwv1alpha1.ReasonVoterChangeBlocked {
		notApplied(f.voters.reason, "", f.voters.message)
	}
	return all
}

// writeWarnings writes the warnings and the operations' events that the previous reconciliation did not have.
func (r *Reconciler) writeWarnings(ctx context.Context, f facts, h *history) error {
	warned := map[string]bool{}
	for _, event := range append(warnings(f), f.ops.events...) {
		if !h.warned[event.Key] {
			if err := r.Events.Write(ctx, hwv1alpha1.KindReplicaSet, f.rs, event); err != nil {
				return err
			}
		}
		warned[event.Key] = true
	}
	h.warned = warned
	return nil
}
