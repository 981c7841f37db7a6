package groups

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// Command returns the groups command.
func Command(s *session.Session) *cobra.Command {
	var format session.Format
	cmd := &cobra.Command{
		Use:     "groups [NAME]",
		Aliases: []string{"group"},
		Short:   "Show consumer groups with their members and lag",
		Long: `List the consumer groups with their state and total lag. With a name, show the group's members and the lag of each partition.

The exit code is 4 if the report is incomplete because a coordinator or a partition leader is unavailable.`,
		Example: fmt.Sprintf("  %[1]s groups\n  %[1]s groups billing -o json", s.Program),
		Args:    cobra.MaximumNArgs(1),
		ValidArgsFunction: session.FirstArg(s.Complete(func(ctx context.Context) (names []string, err error) {
			err = s.WithKafka(ctx, func(_ *session.Cluster, client *kgo.Client) error {
				listed, err := kadm.NewClient(client).ListGroups(ctx)
				names = listed.Groups()
				return err
			})
			return names, err
		})),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := s.WithTimeout(cmd.Context())
			defer cancel()
			return s.WithKafka(ctx, func(c *session.Cluster, client *kgo.Client) error { return run(ctx, s, c, client, args, format) })
		},
	}
	format.AddFlag(cmd)
	return s.BindClient(cmd)
}

// run reports on the group in names, or on all groups if names is empty.
func run(ctx context.Context, s *session.Session, c *session.Cluster, client *kgo.Client, names []string, format session.Format) error {
	observed, err := collect(ctx, client, names)
	if err != nil {
		return err
	}
	report := observed.report()
	render := func(w io.Writer) { renderList(w, report.Groups) }
	if len(names) > 0 {
		if len(report.Groups) == 0 && len(report.Problems) > 0 {
			return fmt.Errorf("group %q was not found, but %s\nFor the cause, run: %s", names[0], report.Problems[0], s.Suggest("status"))
		} else if len(report.Groups) == 0 && c.EnforcesACLs() {
			return fmt.Errorf("group %q does not exist, or %w", names[0], c.MissingACL(hwv1alpha1.OperationDescribe, hwv1alpha1.ResourceGroup, names[0]))
		} else if len(report.Groups) == 0 {
			return fmt.Errorf("group %q does not exist; to list the groups, run: %s", names[0], s.Suggest("groups"))
		}
		render = func(w io.Writer) { renderGroup(w, report.Groups[0]) }
	}
	if err := format.Print(s.Out, report, render); err != nil {
		return err
	}
	for _, problem := range report.Problems {
		fmt.Fprintln(s.ErrOut, "warning:", session.Text(problem))
	}
	for _, resource := range observed.denied {
		for line := range strings.SplitSeq(c.MissingACL(hwv1alpha1.OperationDescribe, resource.Type, resource.Name).Error(), "\n") {
			fmt.Fprintln(s.ErrOut, session.Text(line))
		}
	}
	if c.EnforcesACLs() && format == "" {
		fmt.Fprintln(s.ErrOut, "ACLs apply: groups and topics that the client may not Describe are omitted.")
	}
	if len(report.Problems) > 0 {
		return session.ErrProblem
	}
	return nil
}
