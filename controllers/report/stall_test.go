package report

import (
	"errors"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestAnObjectStallsWhenTheDelayOfItsObstacleEnds(t *testing.T) {
	const rejected = hwv1alpha1.ReasonResourceRejected
	forbidden := func(text string) error { return apierrors.NewForbidden(schema.GroupResource{}, "a", errors.New(text)) }
	for name, c := range map[string]struct {
		reason string
		err    error
		want   time.Duration
	}{
		"full quota":    {rejected, forbidden("exceeded quota"), RetryDelay},
		"unavailable":   {rejected, apierrors.NewServiceUnavailable("restarting"), RetryDelay},
		"storage class": {rejected, forbidden("the storageclass that provisions the pvc must support resize"), ApplyDelay},
		"invalid":       {rejected, apierrors.NewInvalid(schema.GroupKind{}, "a", nil), 0},
		"bad request":   {rejected, apierrors.NewBadRequest("denied"), 0},
		"too large":     {rejected, apierrors.NewRequestEntityTooLargeError("limit"), 0},
		"claimed":       {hwv1alpha1.ReasonAlreadyClaimed, nil, ApplyDelay},
		"name taken":    {hwv1alpha1.ReasonNameTaken, nil, ApplyDelay},
		"invalid spec":  {hwv1alpha1.ReasonInvalidSpec, nil, 0},
	} {
		var conditions []metav1.Condition
		now := time.Unix(0, 0)
		reconcile := func(generation int64, reason string, err error) (stalled bool) {
			next := NewConditions(hwv1alpha1.KindUser, generation, conditions, metav1.NewTime(now))
			next.Set(hwv1alpha1.UserAccepted, metav1.ConditionFalse, reason, "")
			next.Set(hwv1alpha1.UserReady, metav1.ConditionFalse, hwv1alpha1.ReasonNotAccepted, "")
			StallDelay(next, err)
			next.SummarizeUser()
			conditions = next.Done()
			return meta.IsStatusConditionTrue(conditions, hwv1alpha1.ConditionStalled)
		}
		// Neither the time with another reason nor that with another spec counts.
		reconcile(1, hwv1alpha1.ReasonReplicaSetNotFound, nil)
		for _, generation := range []int64{1, 2} {
			now = now.Add(time.Hour)
			start := now
			for !reconcile(generation, c.reason, c.err) {
				after := StallRecheck(conditions, now)
				if after <= 0 || now.Sub(start) > c.want {
					t.Fatalf("%s: not stalled after %s, next check in %s", name, now.Sub(start), after)
				}
				now = now.Add(after)
			}
			if got, after := now.Sub(start), StallRecheck(conditions, now); got != c.want || after != 0 {
				t.Errorf("%s: stalled after %s, want %s; next check in %s", name, got, c.want, after)
			}
			if !reconcile(generation, c.reason, apierrors.NewServiceUnavailable("restarting")) {
				t.Errorf("%s: a failed retry ended the stall", name)
			}
		}
	}
}
