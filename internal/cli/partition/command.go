package partition

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// Command returns the partition command.
func Command(s *session.Session) *cobra.Command {
	var format session.Format
	var all bool
	cmd := &cobra.Command{
		Use:   "partition NAME | TOPIC/INDEX",
		Short: "Explain one partition: offsets, lag, ISR changes, rejected writes and what to do",
		Long: `Explain one partition from the committed metadata and from each of its replicas. NAME is a Partition object.
TOPIC/INDEX, or Kafka's TOPIC-INDEX, selects any partition, including one without an object.

In a tenant's namespace, the User must be allowed to Describe the topic, and the timeline has the Partition's events.

Exits with 4 if the partition has a problem.`,
		Example:           "  " + s.Program + " partition orders\n  " + s.Program + " partition __consumer_offsets/7 -o json",
		Args:              onePartition,
		ValidArgsFunction: s.CompletePartition(),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := s.WithTimeout(cmd.Context())
			defer cancel()
			observed, err := gather(ctx, s, args[0])
			if err != nil {
				return err
			}
			report := evaluate(observed)
			if err := format.Print(s.Out, report, func(w io.Writer) { render(w, report, all) }); err != nil {
				return err
			}
			fmt.Fprint(s.ErrOut, observed.remedy)
			if len(report.Problems) > 0 {
				return session.ErrProblem
			}
			return nil
		},
	}
	format.AddFlag(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "list the whole timeline, instead of its last entries")
	return s.BindTenant(cmd)
}

func onePartition(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return session.Usagef("name one partition, as NAME or TOPIC/INDEX; kubectl get hwp lists them")
	}
	return nil
}
