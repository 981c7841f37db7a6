package groups

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// QueuesCommand returns the queues command.
func QueuesCommand(s *session.Session) *cobra.Command {
	return shareGroups.bind(s, runQueues, &cobra.Command{
		Use:     "queues [GROUP]",
		Aliases: []string{"queue"},
		Short:   "Show, reset or delete share groups, and redrive their dead letters",
		Long: `List the share groups with their members, lag, locked records and pending dead letters, and what blocks them.
With a name, show the group's members and each partition. LAG-TIME is the age of the oldest unfinished record.
ARCHIVED counts the records that have failed in a group without a dead-letter topic. dead-letters lists them.

The exit code is 4 if a queue is blocked, or if a value is unknown because a broker is unavailable.`,
		Example: fmt.Sprintf("  %[1]s queues\n  %[1]s queues workers -o json", s.Program),
	})
}

func runQueues(ctx context.Context, r request, client *kgo.Client) error {
	observed, err := r.collectQueues(ctx, client)
	if err != nil {
		return err
	}
	report := observed.report()
	render := func(w io.Writer) { renderQueues(w, report.Queues) }
	if len(r.names) > 0 {
		if len(report.Queues) == 0 {
			return r.notFound(&observed.listing)
		}
		render = func(w io.Writer) { renderQueue(w, report.Queues[0]) }
	}
	if err := r.format.Print(r.Out, report, render); err != nil {
		return err
	}
	printNotes(r.ErrOut, report.Notes)
	failed := slices.IndexFunc(report.Queues, func(q Queue) bool { return q.Archived != nil && *q.Archived > 0 })
	if failed >= 0 && r.format == "" {
		fmt.Fprintln(r.ErrOut, "To list the archived records, run:", session.Text(r.Suggest("queues", "dead-letters", report.Queues[failed].Name)))
	}
	err = r.warn(&observed.listing, report.Problems)
	if leaders := slices.Sorted(maps.Keys(observed.leaders)); len(leaders) > 0 {
		fmt.Fprint(r.ErrOut, session.Remedy(observed.leaders[leaders[0]].Err)) // A missing permission fails all of them.
	}
	blocked := slices.IndexFunc(report.Queues, func(q Queue) bool { return len(q.blockReasons()) > 0 })
	if blocked < 0 {
		return err
	}
	if len(r.names) == 0 && r.format == "" {
		fmt.Fprintln(r.ErrOut, "For the cause, run:", session.Text(r.Suggest("queues", report.Queues[blocked].Name)))
	}
	return session.ErrProblem
}
