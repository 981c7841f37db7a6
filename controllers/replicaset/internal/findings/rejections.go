package findings

import (
	"fmt"
	"slices"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// Bounds of the backoff after a rejected write. The operator does not watch quotas, webhooks or storage classes, so only
// a retry reveals that the cause is gone.
const (
	MinRetryDelay = time.Second
	MaxRetryDelay = 30 * time.Second
)

// Verb names a kind of write in messages.
type Verb string

// The kinds of writes. Replace is the dry run of a pod's replacement, and CreateProbe creates an object that no node needs.
const (
	Create      Verb = "create"
	Adopt       Verb = "adopt"
	Update      Verb = "update"
	Annotate    Verb = "annotate"
	Expand      Verb = "expand"
	Replace     Verb = "replace"
	Delete      Verb = "delete"
	CreateProbe Verb = "create the probe"
)

// Write identifies a request across reconciliations.
type Write struct {
	Verb       Verb
	Kind, Name string
}

func (w Write) String() string { return fmt.Sprintf("%s %s %s", w.Verb, w.Kind, w.Name) }

// BlocksService reports whether nodes or clients lack an object that they need until the write succeeds.
func (w Write) BlocksService() bool {
	return (w.Verb == Create || w.Verb == Adopt) && w.Kind != "PodDisruptionBudget"
}

// Rejection is a write that the API server did not admit.
type Rejection struct {
	Write Write
	Cause string
	// Since is when the write was first rejected. It stalls the ReplicaSet once that is Patience ago.
	Since    time.Time
	Patience time.Duration
	// Delay is the current backoff, which ends at RetryAt.
	Delay   time.Duration
	RetryAt time.Time
}

// Message describes the rejection for conditions and events.
func (r Rejection) Message() string { return fmt.Sprintf("cannot %s: %s", r.Write, r.Cause) }

// RejectionText joins the messages of the rejected writes that match.
func (l *Log) RejectionText(match func(Write) bool) string {
	var texts []string
	for _, r := range l.Rejected {
		if match(r.Write) {
			texts = append(texts, r.Message())
		}
	}
	return strings.Join(texts, "; ")
}

// RetryAfter returns when to reconcile again to see whether a problem is gone, or 0 if there is none.
func (l *Log) RetryAfter(now time.Time) (after time.Duration) {
	if len(l.Problems) > 0 {
		after = MaxRetryDelay // An object that blocks a name may not be watched.
	}
	if slices.ContainsFunc(l.Progress, func(p Progress) bool { return p.Reason == hwv1alpha1.ReasonScaleDownBlocked }) {
		after = BlockedPoll // It stalls the ReplicaSet after a delay.
	}
	for _, r := range l.Rejected {
		after = Earliest(after, r.RetryAt.Sub(now))
	}
	return after
}
