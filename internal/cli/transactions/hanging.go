package transactions

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// HangingReport is the output of hanging.
type HangingReport struct {
	Partitions []Blocked `json:"partitions"`
	// Problems has the reasons why the report is incomplete.
	Problems []string `json:"problems,omitempty"`
}

func hangingCommand(s *session.Session) *cobra.Command {
	var format session.Format
	cmd := &cobra.Command{
		Use:     "hanging",
		Aliases: []string{"overdue", "find-hanging"},
		Short:   "Find the partitions that a hanging or overdue transaction blocks",
		Long: `List the partitions whose leaders report that a transaction should have ended, including those without a Partition object,
and those in which a transaction is open only on followers. Consumers with read_committed cannot pass such a transaction.

The exit code is 4 if there is one, or if a leader or an in-sync follower is unavailable.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return hanging(cmd.Context(), s, format) },
	}
	format.AddFlag(cmd)
	return s.Bind(cmd)
}

func hanging(ctx context.Context, s *session.Session, format session.Format) error {
	ctx, cancel := s.WithTimeout(ctx)
	defer cancel()
	c, err := s.Connect(ctx, "")
	if err != nil {
		return err
	}
	defer c.Close()
	m, err := c.Metadata(ctx)
	if err != nil {
		return err
	}
	brokers, leaderless := inSyncBrokers(m.Image)
	report := hangingReport(Find(ctx, c, m.Image, brokers, nil), leaderless)
	render := func(w io.Writer) { report.render(w, s.Suggest("transactions", "abort", "PARTITION")) }
	if err := finish(s, format, report, render, report.Problems); err != nil || len(report.Partitions) == 0 {
		return err
	}
	return session.ErrProblem
}

// inSyncBrokers returns the brokers that are in any ISR, and counts the partitions without a leader.
func inSyncBrokers(image *metadata.Image) (brokers []int32, leaderless int) {
	inSync := map[int32]bool{}
	for topic := range image.Topics() {
		for _, p := range topic.Partitions() {
			if p.Leader == ident.NoNode {
				leaderless++
			}
			for _, broker := range p.ISR {
				inSync[int32(broker)] = true
			}
		}
	}
	return slices.Collect(maps.Keys(inSync)), leaderless
}

func hangingReport(findings Findings, leaderless int) HangingReport {
	report := HangingReport{Partitions: findings.Partitions}
	if leaderless > 0 {
		report.Problems = append(report.Problems, "transactions may be missing: no leader for "+session.Count(leaderless, "partition"))
	}
	for _, broker := range slices.Sorted(maps.Keys(findings.Errors)) {
		report.Problems = append(report.Problems,
			fmt.Sprintf("transactions may be missing: broker %d cannot be checked: %v", broker, findings.Errors[broker]))
	}
	return report
}

func (r HangingReport) render(w io.Writer, abort string) {
	switch {
	case len(r.Partitions) == 0 && len(r.Problems) > 0:
		fmt.Fprintln(w, "No hanging or overdue transactions were found, but the search is incomplete.")
		return
	case len(r.Partitions) == 0:
		fmt.Fprintln(w, "No hanging or overdue transactions.")
		return
	}
	renderBlocked(w, r.Partitions...)
	if slices.ContainsFunc(r.Partitions, Blocked.hangs) {
		fmt.Fprintf(w, "\nTo abort a hanging transaction, run: %s\n", abort)
	}
}

func renderBlocked(w io.Writer, partitions ...Blocked) {
	table := session.NewTable(w, "PARTITION", "LEADER", "PRODUCER", "EPOCH", "FIRST-OFFSET", "HIGH-WATERMARK", "REASON", "TRANSACTIONAL-ID")
	for _, b := range partitions {
		table.Row(b.Key, b.Leader, b.ProducerID, b.ProducerEpoch, b.FirstOffset, b.HighWatermark, b.Overdue.Reason, b.Overdue.TransactionalID)
	}
	table.Flush()
	for _, b := range partitions {
		if len(b.Followers) > 0 {
			fmt.Fprintf(w, "The transaction in %s is open only on followers (%s), where it blocks consumers with client.rack.\n",
				session.Text(b.String()), session.IDs(b.Followers))
		}
	}
}
