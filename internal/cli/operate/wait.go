package operate

import (
	"context"
	"fmt"
	"io"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

const (
	pollInterval = time.Second
	// A command without --wait polls this often and this long to learn whether the operator rejects its request.
	verdictInterval, verdictTimeout = 100 * time.Millisecond, 10 * time.Second
)

// State is how far an operation has come.
type State string

// The states. An operation is Cancelled if its request is removed, or its ReplicaSet is deleted or hibernated.
// A Blocked one stays requested, and continues once the cause is gone.
const (
	Requested State = "Requested"
	Complete  State = "Complete"
	TimedOut  State = "TimedOut"
	Cancelled State = "Cancelled"
	Blocked   State = "Blocked"
)

// Report is the output of restart and rebalance.
type Report struct {
	Operation   string      `json:"operation"`
	Namespace   string      `json:"namespace"`
	ReplicaSet  string      `json:"replicaSet"`
	RequestedAt metav1.Time `json:"requestedAt"`
	State       State       `json:"state"`
	// Reason and Message say what an incomplete operation is waiting for, usually from the Progressing condition.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	// Spec has the fields that the removal of a broker has set, and Undo the values that bring the broker back.
	Spec *BrokerSpec `json:"spec,omitempty"`
	Undo *BrokerSpec `json:"undo,omitempty"`
}

func (r *Report) print(w io.Writer) {
	fmt.Fprintln(w, r)
	if r.Spec != nil && r.State != Cancelled {
		fmt.Fprintln(w, "Copy these fields to the spec in your manifest:", r.Spec)
	}
	if r.Undo != nil && r.State != Cancelled {
		fmt.Fprintln(w, "To undo the removal, set them to:", r.Undo)
	}
}

// String returns the state as one line.
func (r Report) String() string {
	text := fmt.Sprintf("%s of ReplicaSet %s ", r.Operation, r.ReplicaSet) + map[State]string{
		Requested: "requested", Complete: "complete", Cancelled: "cancelled", TimedOut: "not complete within --wait-timeout, and still requested",
		Blocked: "blocked, and still requested",
	}[r.State]
	if r.Message != "" {
		text += ": " + r.activity()
	}
	return session.Text(text)
}

func (r Report) activity() string {
	if r.Reason == "" {
		return r.Message
	}
	return r.Reason + ": " + r.Message
}

// await polls the ReplicaSet until the operation ends or the timeout expires, and writes each change to progress. It
// outlasts failures of the API server. Only an interruption or a lack of permission is an error.
func (op operation) await(ctx context.Context, kube client.Reader, requested *hwv1alpha1.ReplicaSet, timeout time.Duration, progress io.Writer, report *Report) error {
	started, last := time.Now(), ""
	err := wait.PollUntilContextTimeout(ctx, pollInterval, timeout, true, func(ctx context.Context) (bool, error) {
		var rs hwv1alpha1.ReplicaSet
		var line string
		switch err := kube.Get(ctx, client.ObjectKeyFromObject(requested), &rs); {
		case ctx.Err() != nil:
			return false, ctx.Err()
		case apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err):
			return false, err
		case client.IgnoreNotFound(err) != nil:
			line = "cannot read the ReplicaSet; retrying: " + err.Error()
		default:
			report.State, report.Reason, report.Message = op.assess(requested, &rs)
			line = progressLine(&rs, *report)
		}
		if report.State == Requested && line != last {
			fmt.Fprintf(progress, "%7s  %s\n", time.Since(started).Round(time.Second), session.Text(line))
		}
		last = line
		return report.State != Requested, nil
	})
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("stopped waiting; the operator continues the %s", op.name)
	case wait.Interrupted(err):
		report.State = TimedOut
	case err != nil:
		return fmt.Errorf("wait for the %s, which the operator continues: %w", op.name, err)
	}
	return nil
}

// awaitVerdict waits briefly for the operator to observe the request. That is stored by now, so a failure is no error.
func (op operation) awaitVerdict(ctx context.Context, kube client.Reader, requested *hwv1alpha1.ReplicaSet, report *Report) {
	report.Message = "the operator's response is unknown; check it with status"
	_ = wait.PollUntilContextTimeout(ctx, verdictInterval, verdictTimeout, true, func(ctx context.Context) (bool, error) {
		var rs hwv1alpha1.ReplicaSet
		if err := kube.Get(ctx, client.ObjectKeyFromObject(requested), &rs); err != nil {
			return false, err
		}
		report.State, report.Reason, report.Message = op.assess(requested, &rs)
		return report.State != Requested || rs.Status.ObservedGeneration == rs.Generation, nil
	})
}

// assess returns the state of the request. rs is zero if the ReplicaSet is gone.
func (op operation) assess(requested, rs *hwv1alpha1.ReplicaSet) (state State, reason, message string) {
	switch {
	case rs.UID != requested.UID:
		return Cancelled, "", "the ReplicaSet was deleted"
	case obstacle(rs) != "":
		return Cancelled, "", obstacle(rs)
	case !op.requested(rs):
		return Cancelled, "", "the request was removed from the spec"
	case rs.Status.ObservedGeneration != rs.Generation:
		return Requested, "", "waiting for the operator to observe the spec"
	case op.done(rs):
		return Complete, "", ""
	}
	for _, kind := range []string{hwv1alpha1.ReplicaSetProgressing, hwv1alpha1.ReplicaSetReady} {
		if c := meta.FindStatusCondition(rs.Status.Conditions, kind); c != nil && c.Message != "" {
			if c.Reason == op.blockedBy {
				return Blocked, c.Reason, c.Message
			}
			return Requested, c.Reason, c.Message
		}
	}
	return Requested, "", "waiting for the operator"
}

func progressLine(rs *hwv1alpha1.ReplicaSet, report Report) string {
	switch status := rs.Status; {
	case status.ObservedGeneration != rs.Generation:
	case status.Rollout != nil:
		return fmt.Sprintf("[%d/%d nodes] %s", status.Rollout.UpdatedNodes, status.Rollout.TotalNodes, report.activity())
	case status.Partitions != nil && status.Partitions.Reassigning > 0:
		return fmt.Sprintf("[%d reassigning] %s", status.Partitions.Reassigning, report.activity())
	}
	return report.activity()
}
