package partition

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

// specWarnings reports where the topic differs from what the spec requests, once per generation and cause.
func specWarnings(f *facts, next *hwv1alpha1.PartitionStatus) []report.Event {
	if f.p.OwningMirror() != nil { // Its spec requests nothing.
		return nil
	}
	var warnings []report.Event
	warn := func(reason, cause, format string, args ...any) {
		warnings = append(warnings, report.Event{
			Reason: reason, Warning: true, Key: fmt.Sprintf("%d/%s", f.p.Generation, cause), Message: fmt.Sprintf(format, args...),
		})
	}
	before := &f.p.Status
	changed := before.ObservedGeneration != next.ObservedGeneration || before.TopicID != next.TopicID
	if now := rejection(next); now.Reason != "" && (changed || now.Reason != rejection(before).Reason) {
		warn(hwv1alpha1.EventSpecNotApplied, now.Reason, "%s: %s", now.Reason, now.Message)
	}
	if f.committed() == nil || !f.verdict.accepted() || !standalone(f.p) {
		return warnings
	}
	if stallsOnOmission(next) && (changed || !stallsOnOmission(before)) {
		stalled := meta.FindStatusCondition(next.Conditions, hwv1alpha1.ConditionStalled)
		warn(hwv1alpha1.EventSpecNotApplied, hwv1alpha1.ReasonOmissionHeld, "%s", stalled.Message)
	}
	if specifiedPolicy(f.p) == hwv1alpha1.DeletionDelete && f.retainReason(next) != "" && !f.awaitsConfirmation(next) &&
		(changed || before.DeletionPolicy != next.DeletionPolicy) {
		warn(hwv1alpha1.EventSpecNotApplied, "deletionPolicy", "deletionPolicy Delete has no effect on topic %s: %s", next.Topic, f.retainReason(next))
	}
	if changed && f.family.claims[0] == nil {
		if keys := differingKeys(topicplan.Configs(&f.p.Spec), topicplan.CommittedConfigs(f.state.Image, next.Topic)); len(keys) > 0 {
			warn(hwv1alpha1.EventSpecNotApplied, "config", "%s not applied: only index 0 configures topic %s; create a Partition with index 0",
				strings.Join(keys, ", "), next.Topic)
		}
	}
	if f.p.Spec.Index == 0 {
		d := f.configured(next)
		warnings = append(warnings, d.Warnings(d.ConfigState(f.state.Image), f.p.Generation, changed)...)
	}
	return warnings
}

// rejection returns the Accepted condition if the spec was rejected. Waiting for another object is not a rejection: it
// is normal while a set of manifests is being applied.
func rejection(status *hwv1alpha1.PartitionStatus) metav1.Condition {
	c := meta.FindStatusCondition(status.Conditions, hwv1alpha1.PartitionAccepted)
	if c == nil || c.Status != metav1.ConditionFalse || c.Reason == hwv1alpha1.ReasonReplicaSetNotFound ||
		c.Reason == hwv1alpha1.ReasonWaitingForLowerIndex ||
		c.Reason == hwv1alpha1.ReasonTopicNotFound {
		return metav1.Condition{}
	}
	return *c
}

func stallsOnOmission(status *hwv1alpha1.PartitionStatus) bool {
	accepted := meta.FindStatusCondition(status.Conditions, hwv1alpha1.PartitionAccepted)
	return accepted != nil && accepted.Reason == hwv1alpha1.ReasonOmissionHeld && meta.IsStatusConditionTrue(status.Conditions, hwv1alpha1.ConditionStalled)
}

func differingKeys(wanted, committed map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), func(key string) bool { return topicplan.SameValue(wanted[key], committed[key]) })
}
