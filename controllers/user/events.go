package user

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// accessEvents reports the steps that were sent for a principal whose state was before.
func accessEvents(u *hwv1alpha1.User, before stored, sent plan) []report.Event {
	if len(sent) == 0 {
		return nil
	}
	event := report.Event{Reason: hwv1alpha1.EventAccessChanged, Key: before.position, Message: fmt.Sprintf("%s: %s", u.Principal(), sent)}
	existed := len(before.allows)+len(before.quotas) > 0 || len(before.denies) > 0 && !before.restrictedFrom(u.Namespace) ||
		len(before.credentials) > 0 && u.Spec.Authentication.Type != hwv1alpha1.UserExternal
	if existed && !before.heldBy(u) {
		event.Reason, event.Warning = hwv1alpha1.EventPrincipalAdopted, true
		event.Message = fmt.Sprintf("%s already existed and now follows this User: %s", u.Principal(), sent)
	}
	return []report.Event{event}
}

// statusEvents reports a new rejection.
func statusEvents(u *hwv1alpha1.User, next *hwv1alpha1.UserStatus) []report.Event {
	before := meta.FindStatusCondition(u.Status.Conditions, hwv1alpha1.UserAccepted)
	accepted := meta.FindStatusCondition(next.Conditions, hwv1alpha1.UserAccepted)
	notApplied := accepted.Status != metav1.ConditionUnknown && accepted.Reason != hwv1alpha1.ReasonAccepted
	if !notApplied || accepted.Reason == hwv1alpha1.ReasonReplicaSetNotFound ||
		before != nil && before.Reason == accepted.Reason && before.ObservedGeneration == u.Generation {
		return nil
	}
	return []report.Event{{
		Reason: hwv1alpha1.EventSpecNotApplied, Warning: true,
		Key: fmt.Sprint(u.Generation, accepted.Reason, accepted.LastTransitionTime.Unix()), Message: accepted.Reason + ": " + accepted.Message,
	}}
}
