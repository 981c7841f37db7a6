package findings

import (
	"fmt"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// Intervals at which a step rechecks conditions that no watch reports, such as a voter's lag.
const (
	ActivePoll  = time.Second
	BlockedPoll = 10 * time.Second
)

// Log collects what the steps of one reconciliation report to the user, and when they need to run again. The zero value
// is ready for use, by one goroutine.
//
// Steps only append. Each list is in the order of the steps, and messages are joined in that order. A message must not
// vary while its cause is unchanged: a new message is a new status, which triggers another reconciliation.
type Log struct {
	// Problems make the Ready condition False.
	Problems []Problem
	// Skipped describes spec fields that are not in force. They do not affect readiness.
	Skipped []string
	// Progress has the candidates for the Progressing condition.
	Progress []Progress
	// Details are added to the message of the Progressing condition, if that is True.
	Details []string
	// Events announce actions that leave no trace in the status. Consecutive reconciliations write a key only once.
	Events []report.Event
	// Rejected has the writes that the API server rejected, including those not repeated because of their backoff.
	Rejected []Rejection
	// NamespaceTerminating is true once the API server has rejected a write because the namespace is being deleted.
	// Later steps check it and create nothing.
	NamespaceTerminating bool
	// Again is when to reconcile at the latest, or 0 to wait for a change.
	Again time.Duration
}

// Progress is one reason why the cluster does not match its spec.
type Progress struct {
	Reason, Message string
	// Summary is for status.progress. It defaults to Reason.
	Summary string
	// Subject identifies the object, for a reason whose event must not repeat as the message changes.
	Subject string
}

// Skip reports a spec field that is not in force.
func (l *Log) Skip(format string, args ...any) {
	l.Skipped = append(l.Skipped, fmt.Sprintf(format, args...))
}

// Report offers a reason for the Progressing condition.
func (l *Log) Report(reason, summary, format string, args ...any) {
	l.Progress = append(l.Progress, Progress{Reason: reason, Summary: summary, Message: fmt.Sprintf(format, args...)})
}

// Explain adds to Details.
func (l *Log) Explain(text string) { l.Details = append(l.Details, text) }

// ReportPaused reports work that spec.paused delays.
func (l *Log) ReportPaused(what string) {
	l.Report(hwv1alpha1.ReasonRollPaused, "Paused", "spec.paused holds back %s; set it to false to continue", what)
}

// Emit queues events, which are written after the last step. An event that must precede an action needs kube.API.Record.
func (l *Log) Emit(events ...report.Event) { l.Events = append(l.Events, events...) }

// RecheckAfter requests another reconciliation after at most delay. A delay of 0 requests nothing.
func (l *Log) RecheckAfter(delay time.Duration) { l.Again = Earliest(l.Again, delay) }

// EnsurePoll requests ActivePoll unless a step already polls. A delay beyond BlockedPoll, such as that of a certificate's
// renewal, is not a poll.
func (l *Log) EnsurePoll() {
	if l.Again == 0 || l.Again > BlockedPoll {
		l.Again = ActivePoll
	}
}

// Earliest returns the shorter of two delays, where 0 means never.
func Earliest(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
