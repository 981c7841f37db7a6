package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/internal/cli/plan"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// operation is something that the operator does after an edit of the spec.
type operation struct {
	// name is a noun, and verb precedes the ReplicaSet in an error.
	name, verb string
	// request edits the spec, and describes the edit in the report.
	request func(*hwv1alpha1.ReplicaSet, *Report) error
	// requested reports whether the spec still has the request.
	requested func(*hwv1alpha1.ReplicaSet) bool
	// done reports whether a status that describes the current spec shows the request as carried out.
	done func(*hwv1alpha1.ReplicaSet) bool
	// blockedBy is the reason of the Progressing condition with which the operator rejects the request, if it can.
	blockedBy string
}

// conflictBackoff outlasts a burst of status updates.
var conflictBackoff = wait.Backoff{Steps: 10, Duration: 10 * time.Millisecond, Factor: 1.5, Jitter: 1}

type options struct {
	dryRun, wait bool
	waitTimeout  time.Duration
	format       session.Format
}

// command completes cmd, which runs the operation that its own flags select.
func command(s *session.Session, name string, selected func() (operation, error), cmd *cobra.Command) *cobra.Command {
	var o options
	cmd.Use, cmd.Args, cmd.ValidArgsFunction = name+" [REPLICASET]", cobra.MaximumNArgs(1), s.CompleteReplicaSet()
	cmd.Long += "\n\nThe exit code is 4 if --dry-run finds a blocker, or if --wait ends before the " + name + " is complete."
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		op, err := selected()
		switch {
		case err != nil:
			return err
		case o.dryRun && o.wait:
			return session.Usagef("--dry-run starts nothing to wait for; omit it or --wait")
		case o.waitTimeout <= 0:
			return session.Usagef("--wait-timeout=%s is not positive; use a duration such as 30m", o.waitTimeout)
		case !o.wait && cmd.Flags().Changed("wait-timeout"):
			return session.Usagef("--wait-timeout applies only to --wait; add that flag")
		}
		return op.run(cmd.Context(), s, append(args, "")[0], o)
	}
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "print the plan and change nothing")
	cmd.Flags().BoolVar(&o.wait, "wait", false, "print the progress until the "+name+" is complete")
	cmd.Flags().DurationVar(&o.waitTimeout, "wait-timeout", time.Hour, "how long --wait waits; the operator continues afterwards")
	o.format.AddFlag(cmd)
	return s.Bind(cmd)
}

func (op operation) run(ctx context.Context, s *session.Session, name string, o options) error {
	kube, err := s.Client()
	if err != nil {
		return err
	}
	var before, rs *hwv1alpha1.ReplicaSet
	var report Report
	if err := retry.RetryOnConflict(conflictBackoff, func() (err error) {
		if before, err = s.StoredReplicaSet(ctx, name); err == nil {
			rs, report, err = op.submit(ctx, kube, before, o.dryRun)
		}
		return err
	}); err != nil {
		return err
	}
	if o.dryRun {
		return plan.Preview(ctx, s, o.format, before, rs)
	}
	if rs.Spec.Paused {
		report.Reason, report.Message = hwv1alpha1.ReasonRollPaused, "it starts when spec.paused is false"
	}
	if o.wait {
		fmt.Fprintln(s.ErrOut, report)
		if err := op.await(ctx, kube, rs, o.waitTimeout, s.ErrOut, &report); err != nil {
			return err
		}
	} else if op.blockedBy != "" {
		op.awaitVerdict(ctx, kube, rs, &report)
	}
	err = o.format.Print(s.Out, report, report.print)
	if err == nil && report.State != Requested && report.State != Complete {
		return session.ErrProblem
	}
	return err
}

// submit patches the ReplicaSet. The patch is strict, because the CRD of an earlier release would drop a new field and
// apply the others.
func (op operation) submit(ctx context.Context, kube client.Writer, before *hwv1alpha1.ReplicaSet, dryRun bool) (*hwv1alpha1.ReplicaSet, Report, error) {
	rs := before.DeepCopy()
	report := Report{Operation: op.name, Namespace: rs.Namespace, ReplicaSet: rs.Name, RequestedAt: metav1.Now(), State: Requested}
	options := []client.PatchOption{client.FieldValidation(metav1.FieldValidationStrict)}
	if dryRun {
		options = append(options, client.DryRunAll)
	}
	var err error
	if why := obstacle(rs); why != "" {
		err = errors.New(why)
	} else if err = op.request(rs, &report); err == nil {
		err = kube.Patch(ctx, rs, patchOf(before, rs), options...)
	}
	if err != nil {
		return nil, report, fmt.Errorf("cannot %s ReplicaSet %s: %w", op.verb, rs.Name, err)
	}
	return rs, report, nil
}

// patchOf locks only a change of the brokers, which depends on the rest of the spec. A lock also conflicts with every write
// of the status.
func patchOf(before, after *hwv1alpha1.ReplicaSet) client.Patch {
	if slices.Equal(omission.InForce(before).BrokerIDs(), omission.InForce(after).BrokerIDs()) {
		return client.MergeFrom(before)
	}
	return client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
}

// obstacle returns why the operator would not carry out a request, or "".
func obstacle(rs *hwv1alpha1.ReplicaSet) string {
	switch {
	case !rs.DeletionTimestamp.IsZero():
		return "it is being deleted"
	case rs.Spec.Hibernate:
		return "it is hibernated; set spec.hibernate to false"
	}
	return ""
}

// NextTimestamp returns the current time, or a later one if that would not be a new value. The API keeps whole seconds.
func NextTimestamp(previous *metav1.Time, now time.Time) time.Time {
	now = now.UTC().Truncate(time.Second)
	if previous != nil && !now.After(previous.Time) {
		return previous.UTC().Truncate(time.Second).Add(time.Second)
	}
	return now
}
