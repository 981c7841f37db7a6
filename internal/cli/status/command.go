package status

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// minInterval protects the API server from a tight --watch loop.
const minInterval = 500 * time.Millisecond

type options struct {
	format     session.Format
	all, watch bool
	interval   time.Duration
}

// Command returns the status command.
func Command(s *session.Session) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "status [REPLICASET]",
		Short: "Show the quorum, the nodes and their versions, unhealthy partitions and the operation in progress",
		Long: `Show the health of a ReplicaSet on one screen. The state comes from the committed metadata, so it is current even if
the operator is down. If the quorum is unreachable, the state comes from the status of the objects, and a note says so.

Version has what the nodes report, the progress of a change of spec.image, and whether a rollback is still possible.

In a tenant's namespace, it shows that tenant's topics and objects, and how much of its partition limit is used. The
health is Unknown if the brokers are unreachable, or if the User may not Describe all of those topics.

Exits with 4 if the health is Degraded, Unavailable or Unknown.`,
		Example:           "  " + s.Program + " status\n  " + s.Program + " status logs -n kafka --watch",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: s.CompleteReplicaSet(),
		RunE:              func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), s, append(args, "")[0]) },
	}
	o.format.AddFlag(cmd)
	cmd.Flags().BoolVar(&o.all, "all", false, "list every node and every unhealthy partition, instead of fitting one screen")
	cmd.Flags().BoolVarP(&o.watch, "watch", "w", false, "keep the output up to date until interrupted")
	cmd.Flags().DurationVar(&o.interval, "interval", 2*time.Second, "pause between the updates of --watch")
	return s.BindTenant(cmd)
}

func (o *options) run(ctx context.Context, s *session.Session, name string) error {
	if o.interval < minInterval {
		return session.Usagef("--interval=%s is too short; use %s or more", o.interval, minInterval)
	}
	bounded, cancel := s.WithTimeout(ctx)
	defer cancel()
	c, err := s.Connect(bounded, name)
	if err != nil {
		return err
	}
	defer c.Close()
	reader := NewReader(c)
	layout := layout{all: o.all, suggest: func(args ...string) string {
		if name != "" && s.ReplicaSetFlag() == "" {
			args = append(args, "-r", name)
		}
		if c.Tenant() != "" {
			args = append(args, s.ClientArgs()...)
		}
		return s.Suggest(args...)
	}}
	if o.watch {
		return o.follow(ctx, s, reader, layout)
	}
	snapshot, err := reader.Read(bounded)
	if err != nil {
		return err
	}
	report := snapshot.Report
	if err := o.format.Print(s.Out, report, func(w io.Writer) { layout.render(w, report) }); err != nil {
		return err
	}
	fmt.Fprint(s.ErrOut, session.Remedy(snapshot.MetadataErr))
	if len(report.Problems) > 0 {
		return session.ErrProblem
	}
	return nil
}
