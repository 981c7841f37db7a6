package transactions

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// HangingReport is the output of hanging.
type HangingReport struct {
	Partitions []Blocked `json:"partitions"`
	// Problems has the reasons why the report is incomplete.
	Problems []string `json:"problems,omitempty"`
}

// Blocked is a partition with its oldest open transaction, as its leader reports it.
type Blocked struct {
	partitionstate.Key
	Leader        int32        `json:"leader"`
	HighWatermark ident.Offset `json:"highWatermark"`
	nodeapi.Transaction
}

func blockedBy(r *nodeapi.Replica) Blocked {
	return Blocked{partitionstate.Key{Topic: r.Topic, Index: r.Index}, int32(r.Leader), r.HighWatermark, *r.Transaction}
}

func hangingCommand(s *session.Session) *cobra.Command {
	var format session.Format
	cmd := &cobra.Command{
		Use:     "hanging",
		Aliases: []string{"overdue", "find-hanging"},
		Short:   "Find the partitions that a hanging or overdue transaction blocks",
		Long: `List the partitions whose leaders report that a transaction should have ended, including those without a Partition object.
Consumers with read_committed cannot pass such a transaction.

The exit code is 4 if there is one, or if a leader is unavailable.`,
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
	led := map[int32]int{}
	for topic := range m.Image.Topics() {
		for _, p := range topic.Partitions() {
			led[int32(p.Leader)]++
		}
	}
	leaderless := led[int32(ident.NoNode)]
	delete(led, int32(ident.NoNode))
	report := findOverdue(m.Image, c.Views(ctx, slices.Collect(maps.Keys(led)), nil), leaderless)
	render := func(w io.Writer) { report.render(w, s.Suggest("transactions", "abort", "PARTITION")) }
	if err := finish(s, format, report, render, report.Problems); err != nil || len(report.Partitions) == 0 {
		return err
	}
	return session.ErrProblem
}

// leads reports whether a broker's replica leads both in its own view and in the metadata.
func leads(image *metadata.Image, broker int32, r *nodeapi.Replica) bool {
	topic, found := image.TopicByID(r.TopicID)
	if !found || r.Role != nodeapi.RoleLeader {
		return false
	}
	p, found := topic.Partition(r.Index)
	return found && int32(p.Leader) == broker
}

func findOverdue(image *metadata.Image, views session.Views, leaderless int) HangingReport {
	report := HangingReport{Partitions: []Blocked{}}
	if leaderless > 0 {
		report.Problems = append(report.Problems, "transactions may be missing: no leader for "+session.Count(leaderless, "partition"))
	}
	for _, broker := range slices.Sorted(maps.Keys(views)) {
		if err := views[broker].Err; err != nil {
			report.Problems = append(report.Problems, fmt.Sprintf("transactions may be missing: broker %d did not report its partitions: %v", broker, err))
		}
		for _, r := range views[broker].Value.Replicas {
			if r.Transaction != nil && r.Transaction.Overdue != nil && leads(image, broker, &r) {
				report.Partitions = append(report.Partitions, blockedBy(&r))
			}
		}
	}
	slices.SortFunc(report.Partitions, func(a, b Blocked) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index)) })
	return report
}

func (r HangingReport) render(w io.Writer, abort string) {
	if len(r.Partitions) == 0 {
		fmt.Fprintln(w, "No hanging or overdue transactions.")
		return
	}
	renderBlocked(w, r.Partitions...)
	if slices.ContainsFunc(r.Partitions, Blocked.hangs) {
		fmt.Fprintf(w, "\nTo abort a hanging transaction, run: %s\n", abort)
	}
}

func (b Blocked) hangs() bool {
	return b.Overdue != nil && b.Overdue.Reason == hwv1alpha1.ReasonTransactionHanging
}

func renderBlocked(w io.Writer, partitions ...Blocked) {
	table := session.NewTable(w, "PARTITION", "LEADER", "PRODUCER", "EPOCH", "FIRST-OFFSET", "HIGH-WATERMARK", "REASON", "TRANSACTIONAL-ID")
	for _, b := range partitions {
		table.Row(b.Key, b.Leader, b.ProducerID, b.ProducerEpoch, b.FirstOffset, b.HighWatermark, b.Overdue.Reason, b.Overdue.TransactionalID)
	}
	table.Flush()
}
