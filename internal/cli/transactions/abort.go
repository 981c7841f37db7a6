package transactions

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// AbortReport is the output of abort.
type AbortReport struct {
	Blocked
	// Aborted is false with --dry-run.
	Aborted bool `json:"aborted"`
}

type abortOptions struct {
	yes, dryRun, force bool
	format             session.Format
}

func abortCommand(s *session.Session) *cobra.Command {
	var o abortOptions
	cmd := &cobra.Command{
		Use:   "abort TOPIC/INDEX",
		Short: "Abort the hanging transaction of a partition",
		Long: `After confirmation, write an abort marker for the oldest open transaction of a partition. Consumers with read_committed then
skip its records in that partition and continue. The command changes nothing unless "transactions hanging" reports that the
transaction hangs and no coordinator has it. Stop the producer first. If the transaction committed and this partition lost
its marker, the abort hides committed records.

With ACLs, the principal needs Alter on the cluster, and Describe on the topic and the transactional id.`,
		Example:           fmt.Sprintf("  %[1]s transactions abort orders/3 --dry-run\n  %[1]s transactions abort __consumer_offsets/17 --user admin", s.Program),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			topic, number, _ := strings.Cut(strings.Replace(args[0], ":", "/", 1), "/") // describe prints TOPIC:INDEX
			index, err := strconv.ParseUint(number, 10, 31)
			if err != nil || topic == "" {
				return session.Usagef("%q is not a partition; use TOPIC/INDEX such as orders/0", args[0])
			} else if o.format != "" && !o.yes && !o.dryRun {
				return session.Usagef("--output shows no prompt; add --yes or --dry-run")
			}
			return o.run(cmd.Context(), s, partitionstate.Key{Topic: topic, Index: int32(index)})
		},
	}
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "abort without asking for confirmation")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "check and print the transaction, and change nothing")
	cmd.Flags().BoolVar(&o.force, "force", false, "abort even if the producer's latest transaction committed or is still open, which may hide committed records")
	o.format.AddFlag(cmd)
	return s.BindClient(cmd)
}

func (o abortOptions) run(ctx context.Context, s *session.Session, key partitionstate.Key) error {
	reading, cancel := s.WithTimeout(ctx)
	defer cancel()
	return s.WithKafka(reading, func(c *session.Cluster, client *kgo.Client) error {
		shown, err := o.abortable(reading, c, kadm.NewClient(client), key)
		if err != nil {
			return err
		}
		return o.confirmAndAbort(ctx, s, c, client, shown)
	})
}

// confirmAndAbort starts its own timeout after the prompt.
func (o abortOptions) confirmAndAbort(ctx context.Context, s *session.Session, c *session.Cluster, client *kgo.Client, shown Blocked) error {
	key := shown.Key
	render := func(w io.Writer) {
		if renderBlocked(w, shown); o.dryRun {
			fmt.Fprintln(w, "\nThis transaction can be aborted. Nothing was changed.")
		}
	}
	if o.format == "" || o.dryRun {
		if err := o.format.Print(s.Out, AbortReport{Blocked: shown}, render); err != nil || o.dryRun {
			return err
		}
	}
	if !o.yes && !session.Confirm(ctx, s.In, s.ErrOut, fmt.Sprintf("Abort the transaction of producer %d? Type yes to continue: ", shown.ProducerID)) {
		return errors.New("the abort was not confirmed, and nothing was changed; type yes at the prompt, or pass --yes in a script")
	}
	writing, cancel := s.WithTimeout(ctx)
	defer cancel()
	// The producer may have added the partition to a new transaction while the prompt waited.
	current, err := o.abortable(writing, c, kadm.NewClient(client), key)
	if err != nil {
		return err
	} else if current.ProducerID != shown.ProducerID || current.FirstOffset != shown.FirstOffset {
		return errors.New("the transaction has ended, and another one now hangs; run the command again")
	}
	if err := writeAbortMarker(writing, client, current); errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return c.MissingACL(hwv1alpha1.OperationAlter, hwv1alpha1.ResourceCluster, "")
	} else if err != nil {
		return fmt.Errorf("write the abort marker: %w\nThe marker may still take effect. To check, run: %s", err, s.Suggest("transactions", "hanging"))
	}
	return o.format.Print(s.Out, AbortReport{current, true}, func(w io.Writer) {
		fmt.Fprintf(w, "Aborted the transaction of producer %d in %s.\n", current.ProducerID, session.Text(key.String()))
	})
}

// abortable returns the oldest open transaction of a partition, or the reason why it must not be aborted.
func (o abortOptions) abortable(ctx context.Context, c *session.Cluster, admin *kadm.Client, key partitionstate.Key) (Blocked, error) {
	b, err := oldestTransaction(ctx, c, admin, key)
	if err != nil {
		return b, err
	}
	known, problems, err := list(ctx, admin, []int64{b.ProducerID}, nil)
	if err != nil {
		return b, err
	}
	// A list silently omits the ids that the client may not describe.
	if b.Overdue != nil && b.Overdue.TransactionalID != "" && len(known) == 0 {
		t, err := describe(ctx, admin, b.Overdue.TransactionalID)
		if err != nil {
			return b, explainDenial(err, c, b.Overdue.TransactionalID)
		} else if t != nil {
			known = append(known, *t)
		}
	}
	if why := obstacle(b, known, problems, o.force); why != "" {
		return b, fmt.Errorf("cannot abort the transaction of producer %d in %s: %s", b.ProducerID, key, why)
	}
	return b, nil
}

// oldestTransaction queries the leader. It fails unless the client may describe the topic, which coordinators would otherwise omit.
func oldestTransaction(ctx context.Context, c *session.Cluster, admin *kadm.Client, key partitionstate.Key) (Blocked, error) {
	metadata, err := admin.Metadata(ctx, key.Topic)
	p, exists := metadata.Topics[key.Topic].Partitions[key.Index]
	switch {
	case session.DeniedResource(err) != "":
		return Blocked{}, c.MissingACL(hwv1alpha1.OperationDescribe, hwv1alpha1.ResourceTopic, key.Topic)
	case err != nil:
		return Blocked{}, fmt.Errorf("read the metadata of %s: %w", key, err)
	case !exists:
		return Blocked{}, fmt.Errorf("partition %s does not exist; check its topic and index", key)
	case p.Leader < 0:
		return Blocked{}, fmt.Errorf("partition %s has no leader; restore one of its brokers first", key)
	}
	filter := url.Values{"topic": {key.Topic}, "index": {fmt.Sprint(key.Index)}}
	view := c.Views(ctx, []int32{p.Leader}, filter)[p.Leader]
	replicas := view.Value.Replicas
	switch {
	case view.Err != nil:
		return Blocked{}, fmt.Errorf("read %s on broker %d: %w", key, p.Leader, view.Err)
	case len(replicas) != 1 || int32(replicas[0].Leader) != p.Leader:
		return Blocked{}, fmt.Errorf("the leader of %s is changing; try again", key)
	}
	own := replicas[0].Transaction
	if own != nil && own.Overdue != nil {
		return blockedBy(&replicas[0]), nil
	}

	m, err := c.Metadata(ctx)
	if err != nil {
		return Blocked{}, err
	}
	brokers, leaderless := inSyncBrokers(m.Image)
	switch report := hangingReport(Find(ctx, c, m.Image, brokers, filter), leaderless); {
	case len(report.Partitions) > 0: // Followers get the marker from the leader's log.
		return report.Partitions[0], nil
	case own != nil:
		return blockedBy(&replicas[0]), nil
	case len(report.Problems) > 0:
		return Blocked{}, fmt.Errorf("partition %s has no open transaction on its leader, and the search of the cluster is incomplete: %s", key, report.Problems[0])
	default:
		return Blocked{}, fmt.Errorf("partition %s has no open transaction on its leader, and none hangs on a follower", key)
	}
}

// obstacle returns why a transaction must not be aborted, or "". known and problems are the coordinators' current responses.
// They cannot replace the leader's finding, because ACLs can hide ids from this client.
func obstacle(b Blocked, known []Transaction, problems []string, force bool) string {
	for _, t := range known {
		if t.ProducerID != b.ProducerID || !slices.Contains(t.Partitions[b.Topic], b.Index) {
			continue
		}
		switch t.State {
		case "Ongoing":
			return fmt.Sprintf("transactional id %q still has it open and could commit it. Its coordinator aborts it after its timeout of %s, "+
				"or when a producer with that id starts", t.ID, t.timeout())
		case "PrepareCommit":
			return fmt.Sprintf("the coordinator of transactional id %q is committing it, so an abort would lose committed records. "+
				"Check that all of its partitions accept writes", t.ID)
		default:
			return fmt.Sprintf("the coordinator of transactional id %q is already aborting it. Check that all of its partitions accept writes", t.ID)
		}
	}
	switch {
	case b.Marked:
		return "it already has a marker, which is not replicated yet. Restore the partition's ISR"
	case len(problems) > 0:
		return "a coordinator may be committing it, because " + problems[0]
	case b.Overdue == nil:
		return "its leader does not report that it hangs. That takes up to 2 minutes, also after the leader has changed or restarted"
	case !b.hangs():
		return fmt.Sprintf("its leader reports %s, so a coordinator may still commit it", b.Overdue.Reason)
	}
	for _, t := range known {
		switch {
		case force || t.ProducerID != b.ProducerID:
		case strings.HasSuffix(t.State, "Commit"):
			return fmt.Sprintf("the latest transaction of transactional id %q committed. If this partition lost its marker, an abort hides "+
				"committed records. Save them with consume --isolation-level read_uncommitted, and then pass --force", t.ID)
		case slices.Contains(unfinished, t.State) && (t.ProducerEpoch == nil || *t.ProducerEpoch <= b.ProducerEpoch):
			// A marker names only the producer and its epoch, so it would also end what that epoch writes after this check.
			return fmt.Sprintf("transactional id %q has a transaction in other partitions, and could write to this one before the marker arrives. "+
				"Stop its producer, and then wait for that transaction to end or pass --force", t.ID)
		}
	}
	return ""
}

// writeAbortMarker uses the epochs that the partition has, so that the marker fences neither the producer nor its coordinator.
func writeAbortMarker(ctx context.Context, client *kgo.Client, b Blocked) error {
	request := &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: b.ProducerID, ProducerEpoch: b.ProducerEpoch, CoordinatorEpoch: max(b.CoordinatorEpoch, 0),
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: b.Topic, Partitions: []int32{b.Index}}},
	}}}
	response, err := request.RequestWith(ctx, client.Broker(int(b.Leader)))
	if err != nil {
		return err
	}
	if m := response.Markers; len(m) == 1 && len(m[0].Topics) == 1 && len(m[0].Topics[0].Partitions) == 1 {
		return kerr.ErrorForCode(m[0].Topics[0].Partitions[0].ErrorCode)
	}
	return errNoPartition
}
