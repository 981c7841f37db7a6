package transactions

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// Report is the output of list and describe.
type Report struct {
	Transactions []Transaction `json:"transactions"`
	// Problems has the reasons why the report is incomplete.
	Problems []string `json:"problems,omitempty"`
}

func listCommand(s *session.Session) *cobra.Command {
	var format session.Format
	var all bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the unfinished transactions",
		Long: `List the transactions that are open or wait for their markers.

The exit code is 4 if the list is incomplete because a coordinator is unavailable.`,
		Example: fmt.Sprintf("  %[1]s transactions list\n  %[1]s transactions list --all -o json", s.Program),
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			states := unfinished
			if all {
				states = nil
			}
			ctx, cancel := s.WithTimeout(cmd.Context())
			defer cancel()
			return s.WithKafka(ctx, func(c *session.Cluster, client *kgo.Client) error {
				listed, problems, err := list(ctx, kadm.NewClient(client), nil, states)
				if err != nil {
					return err
				}
				if c.EnforcesACLs() && format == "" {
					defer fmt.Fprintln(s.ErrOut, "ACLs apply: transactional ids and topics that the client may not Describe are omitted.")
				}
				return finish(s, format, Report{listed, problems}, func(w io.Writer) { renderList(w, listed, time.Now()) }, problems)
			})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "also list the transactional ids that have no unfinished transaction")
	format.AddFlag(cmd)
	return s.BindClient(cmd)
}

func describeCommand(s *session.Session) *cobra.Command {
	var format session.Format
	cmd := &cobra.Command{
		Use:               "describe TRANSACTIONAL-ID",
		Short:             "Show the producer, state and partitions of a transactional id",
		Example:           fmt.Sprintf("  %s transactions describe payments-0", s.Program),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" {
				return session.Usagef("the transactional id is empty; to list the ids, run: %s", s.Suggest("transactions", "list", "--all"))
			}
			ctx, cancel := s.WithTimeout(cmd.Context())
			defer cancel()
			return s.WithKafka(ctx, func(c *session.Cluster, client *kgo.Client) error {
				t, err := describe(ctx, kadm.NewClient(client), args[0])
				if err != nil {
					return explainDenial(err, c, args[0])
				} else if t == nil {
					return fmt.Errorf("transactional id %q does not exist; to list the ids, run: %s", args[0], s.Suggest("transactions", "list", "--all"))
				}
				return format.Print(s.Out, Report{Transactions: []Transaction{*t}}, func(w io.Writer) { renderTransaction(w, *t, time.Now()) })
			})
		},
	}
	format.AddFlag(cmd)
	return s.BindClient(cmd)
}

func renderList(w io.Writer, all []Transaction, now time.Time) {
	if len(all) == 0 {
		fmt.Fprintln(w, "No transactions.")
		return
	}
	table := session.NewTable(w, "TRANSACTIONAL-ID", "STATE", "PRODUCER", "COORDINATOR", "AGE", "TIMEOUT", "PARTITIONS")
	for _, t := range all {
		partitions := 0
		for _, indexes := range t.Partitions {
			partitions += len(indexes)
		}
		table.Row(t.ID, t.State, t.ProducerID, t.Coordinator, t.age(now), t.timeout(), partitions)
	}
	table.Flush()
}

func renderTransaction(w io.Writer, t Transaction, now time.Time) {
	var topics []string
	for _, topic := range slices.Sorted(maps.Keys(t.Partitions)) {
		topics = append(topics, topic+":"+session.IDs(t.Partitions[topic]))
	}
	table := session.NewTable(w)
	table.Row("Transactional id:", t.ID)
	table.Row("State:", t.State)
	table.Row("Producer:", fmt.Sprintf("%d in epoch %d", t.ProducerID, *t.ProducerEpoch))
	table.Row("Coordinator:", fmt.Sprintf("broker %d", t.Coordinator))
	table.Row("Age:", t.age(now))
	table.Row("Timeout:", t.timeout())
	table.Row("Partitions:", strings.Join(topics, " "))
	table.Flush()
}

func (t Transaction) age(now time.Time) string {
	if t.StartedAt.IsZero() {
		return ""
	}
	return session.Age(t.StartedAt, now)
}

func (t Transaction) timeout() string {
	if t.TimeoutMillis == 0 {
		return ""
	}
	return (time.Duration(t.TimeoutMillis) * time.Millisecond).String()
}
