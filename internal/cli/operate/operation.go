package operate

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/plan"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// operation is something that the operator does once for each new value of a timestamp in the spec.
type operation struct {
	name      string
	requested func(*hwv1alpha1.ReplicaSet) *metav1.Time
	// patch is a merge patch with a verb for the timestamp.
	patch string
	// done reports whether a status that describes the current spec shows the request as carried out.
	done func(*hwv1alpha1.ReplicaSet) bool
}

type options struct {
	dryRun, wait bool
	waitTimeout  time.Duration
	format       session.Format
}

func (op operation) command(s *session.Session, cmd *cobra.Command) *cobra.Command {
	var o options
	cmd.Use, cmd.Args, cmd.ValidArgsFunction = op.name+" [REPLICASET]", cobra.MaximumNArgs(1), s.CompleteReplicaSet()
	cmd.Long += "\n\nThe exit code is 4 if --dry-run finds a blocker, or if --wait ends before the " + op.name + " is complete."
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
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
	cmd.Flags().BoolVar(&o.wait, "wait", false, "print the progress until the "+op.name+" is complete")
	cmd.Flags().DurationVar(&o.waitTimeout, "wait-timeout", time.Hour, "how long --wait waits; the operator continues afterwards")
	o.format.AddFlag(cmd)
	return s.Bind(cmd)
}

func (op operation) run(ctx context.Context, s *session.Session, name string, o options) error {
	before, err := s.ReplicaSet(ctx, name)
	if err != nil {
		return err
	}
	if why := obstacle(before); why != "" {
		return fmt.Errorf("cannot %s ReplicaSet %s: %s", op.name, before.Name, why)
	}
	kube, err := s.Client()
	if err != nil {
		return err
	}
	at, rs := NextTimestamp(op.requested(before), time.Now()), before.DeepCopy()
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, op.patch, at.Format(time.RFC3339)))
	var patchOptions []client.PatchOption
	if o.dryRun {
		patchOptions = append(patchOptions, client.DryRunAll)
	}
	if err := kube.Patch(ctx, rs, patch, patchOptions...); err != nil {
		return fmt.Errorf("request the %s of ReplicaSet %s: %w", op.name, rs.Name, err)
	}
	if o.dryRun {
		return plan.Preview(ctx, s, o.format, before, rs)
	}
	report := Report{Operation: op.name, Namespace: rs.Namespace, ReplicaSet: rs.Name, RequestedAt: metav1.NewTime(at), State: Requested}
	if rs.Spec.Paused {
		report.Reason, report.Message = hwv1alpha1.ReasonRollPaused, "it starts when spec.paused is false"
	}
	if o.wait {
		fmt.Fprintln(s.ErrOut, report)
		if err := op.await(ctx, kube, rs, o.waitTimeout, s.ErrOut, &report); err != nil {
			return err
		}
	}
	err = o.format.Print(s.Out, report, func(w io.Writer) { fmt.Fprintln(w, report) })
	if err == nil && report.State != Requested && report.State != Complete {
		return session.ErrProblem
	}
	return err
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
