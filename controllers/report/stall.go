package report

import (
	"errors"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// This file decides, for every kind, how long a failed write or a conflict may last before it stalls an object.

// accepted has the same name on Topics, Partitions and Users.
const accepted = hwv1alpha1.PartitionAccepted

// cannotExpand is in the response of the admission plugin PersistentVolumeClaimResize, which has no structured cause.
const cannotExpand = "must support resize"

// IsRejection is true for every error response except races and throttling. It cannot list status codes: a webhook
// chooses its own, and an unreachable webhook yields 500.
func IsRejection(err error) bool {
	var status apierrors.APIStatus
	return errors.As(err, &status) && !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) && !apierrors.IsTooManyRequests(err)
}

// IsServerError reports whether the API server or a webhook failed, so that similar writes would fail too.
func IsServerError(err error) bool {
	var status apierrors.APIStatus
	return errors.As(err, &status) && status.Status().Code >= http.StatusInternalServerError
}

// StallPatience returns how long a write may keep failing with a rejection before a user has to act.
func StallPatience(rejection error) time.Duration {
	switch {
	case apierrors.IsInvalid(rejection), apierrors.IsBadRequest(rejection), apierrors.IsRequestEntityTooLargeError(rejection):
		return 0
	case apierrors.IsForbidden(rejection) && strings.Contains(rejection.Error(), cannotExpand):
		return ApplyDelay // The same apply may change the StorageClass.
	}
	return RetryDelay
}

// isConflict includes a held omission, because the next manifest may move the setting to the ReplicaSet.
func isConflict(reason string) bool {
	return reason == hwv1alpha1.ReasonAlreadyClaimed || reason == hwv1alpha1.ReasonNameTaken || reason == hwv1alpha1.ReasonConflictingConfig ||
		reason == hwv1alpha1.ReasonOutsideGrant || reason == hwv1alpha1.ReasonTopicExists || reason == hwv1alpha1.ReasonOmissionHeld
}

// StallDelay tolerates the reason of Accepted while it may still pass by itself. rejection is the error behind a
// ResourceRejected.
func StallDelay(c *Conditions, rejection error) {
	switch reason := c.Get(accepted).Reason; {
	case isConflict(reason):
		c.TolerateFor(accepted, ApplyDelay)
	case reason == hwv1alpha1.ReasonResourceRejected:
		c.TolerateFor(accepted, StallPatience(rejection))
	}
}

// StallRecheck returns when to reconcile an object whose stall Delay has postponed, or 0 for any other object. The intervals
// double from 1 s, and one ends with report.ApplyDelay, which is also the longest.
func StallRecheck(conditions []metav1.Condition, now time.Time) time.Duration {
	c := meta.FindStatusCondition(conditions, accepted)
	if c == nil || !isConflict(c.Reason) && c.Reason != hwv1alpha1.ReasonResourceRejected || meta.IsStatusConditionTrue(conditions, hwv1alpha1.ConditionStalled) {
		return 0
	}
	if age := now.Sub(c.LastTransitionTime.Time); age < ApplyDelay {
		return min(max(age, time.Second), ApplyDelay-age)
	}
	return ApplyDelay
}
