package audit

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// samplePause is the time between two samples.
const samplePause = time.Second

type options struct {
	format session.Format
	all    bool
	settle time.Duration
}

// Command returns the audit command.
func Command(s *session.Session) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "audit [REPLICASET]",
		Short: "Check that the objects' status, the committed metadata and the replicas agree",
		Long: `Check that the status of the ReplicaSet, its Topics and its Partitions matches the committed metadata, that every
replica acts on that metadata, and that the logs of the replicas agree. A difference is reported only if it lasts, so
the audit can run during writes, elections and reassignments. It changes nothing.

This is a consistency check, not the audit trail. For who changed what, search the nodes' logs for msg=audit. For who
may do what, use the access command.

Exits with 4 if it finds a difference, and with 1 if it finds none but a broker did not respond.`,
		Example:           "  " + s.Program + " audit\n  " + s.Program + " audit logs --settle 1m -o json",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: s.CompleteReplicaSet(),
		RunE:              func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), s, append(args, "")[0]) },
	}
	o.format.AddFlag(cmd)
	cmd.Flags().BoolVar(&o.all, "all", false, "list every finding, instead of the first ones of each check")
	cmd.Flags().DurationVar(&o.settle, "settle", 10*time.Second, "how long a difference must last to be reported")
	return s.Bind(cmd)
}

func (o *options) run(ctx context.Context, s *session.Session, name string) error {
	if o.settle < samplePause {
		return session.Usagef("--settle=%s is too short to rule out changes in flight; use %s or more", o.settle, samplePause)
	}
	bounded, cancel := s.WithTimeout(ctx)
	defer cancel()
	c, err := s.Connect(bounded, name)
	if err != nil {
		return err
	}
	defer c.Close()
	report, err := o.audit(ctx, s, c)
	if err != nil {
		return err
	}
	if err := o.format.Print(s.Out, report, func(w io.Writer) { render(w, report, o.all) }); err != nil {
		return err
	}
	switch report.Result {
	case Inconsistent:
		return session.ErrProblem
	case Incomplete:
		return errors.New("the audit is incomplete; restore the brokers that did not respond and run it again")
	default:
		return nil
	}
}

func (o *options) audit(ctx context.Context, s *session.Session, c *session.Cluster) (*Report, error) {
	suspects := tracker{settle: o.settle}
	for {
		bounded, cancel := s.WithTimeout(ctx)
		started := time.Now()
		sample, err := gather(bounded, c)
		cancel()
		if err != nil {
			return nil, err
		}
		if suspects.update(compare(sample), started) {
			return summarize(sample, &suspects), nil
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(samplePause):
		}
	}
}
