package groups

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// Command returns the groups command.
func Command(s *session.Session) *cobra.Command {
	return consumerGroups.bind(s, run, &cobra.Command{
		Use:     "groups [NAME]",
		Aliases: []string{"group"},
		Short:   "Show, reset or delete consumer groups",
		Long: `List the consumer groups with their state and total lag. With a name, show the group's members and the lag of each partition.
LAG-TIME is the age of the oldest record that the group has to process next.

The exit code is 4 if the report is incomplete because a coordinator or a partition leader is unavailable.`,
		Example: fmt.Sprintf("  %[1]s groups\n  %[1]s groups billing -o json", s.Program),
	})
}

func run(ctx context.Context, r request, client *kgo.Client) error {
	groups, err := r.list(ctx, client)
	if err != nil {
		return err
	}
	observed, err := collect(ctx, client, groups)
	if err != nil {
		return err
	}
	report := observed.report()
	render := func(w io.Writer) { renderList(w, report.Groups) }
	if len(r.names) > 0 {
		if len(report.Groups) == 0 {
			return r.notFound(&observed.listing)
		}
		render = func(w io.Writer) { renderGroup(w, report.Groups[0]) }
	}
	if err := r.format.Print(r.Out, report, render); err != nil {
		return err
	}
	printNotes(r.ErrOut, report.Notes)
	return r.warn(&observed.listing, report.Problems)
}
