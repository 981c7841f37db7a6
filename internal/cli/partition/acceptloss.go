package partition

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// AcceptLossCommand returns the accept-loss command.
func AcceptLossCommand(s *session.Session) *cobra.Command {
	var yes, dryRun bool
	cmd := &cobra.Command{
		Use:   "accept-loss NAME | TOPIC/INDEX",
		Short: "Skip the corrupt offsets that no replica or bucket has",
		Long: `Print the offsets that are corrupt on a partition's leader and that no other replica or bucket has. After confirmation,
the leader permanently replaces them with empty batches, and the followers rejoin the ISR. It deletes no intact record.

With ACLs, the principal needs Delete on the topic.`,
		Example: fmt.Sprintf("  %[1]s accept-loss orders --dry-run\n  %[1]s accept-loss __consumer_offsets/42", s.Program),
		Args:    onePartition, ValidArgsFunction: s.CompletePartition(),
		RunE: func(cmd *cobra.Command, args []string) error {
			return acceptLoss(cmd.Context(), s, args[0], yes, dryRun)
		},
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "accept the loss without asking for confirmation")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "print the lost offsets and change nothing")
	return s.BindClient(cmd)
}

func acceptLoss(ctx context.Context, s *session.Session, arg string, yes, dryRun bool) error {
	reading, cancel := s.WithTimeout(ctx)
	defer cancel()
	object, c, err := connect(reading, s, arg)
	if err != nil {
		return err
	}
	defer c.Close()
	o, _, err := locate(reading, c, object, arg)
	if err != nil {
		return err
	}
	key, inspect := o.state.Key, s.Suggest("partition", arg)
	o.views = c.Views(reading, o.state.ISR, url.Values{"topic": {key.Topic}, "index": {fmt.Sprint(key.Index)}})
	if err := o.views[o.state.Leader].Err; err != nil {
		return fmt.Errorf("query the leader, broker %d: %w", o.state.Leader, err)
	}
	lost := o.lostOffsets()
	if lost == "" {
		return fmt.Errorf("no offsets of %s are known to be lost; that needs a leader, and a response from every replica and the bucket; see %s", key, inspect)
	}
	fmt.Fprintf(s.Out, "Offsets %s of %s are lost: no replica or bucket has them.\n"+
		"If they held a key's latest value or tombstone, its earlier value can return. If they held a transaction marker, its outcome can change.\n"+
		"Accepting also deletes the partition's *.quarantine files: outdated copies of compacted segments, which can hold some of these records.\n",
		lost, session.Text(key.String()))
	if dryRun {
		return nil
	}
	client, err := c.Kafka(reading)
	if err != nil {
		return err
	}
	defer client.Close()
	if !yes && !session.Confirm(ctx, s.In, s.ErrOut, "Skip these offsets permanently? Type yes to continue: ") {
		return errors.New("the loss was not confirmed, and nothing was changed; type yes at the prompt, or pass --yes in a script")
	}
	sending, cancel := s.WithTimeout(ctx)
	defer cancel()
	switch err := lossError(logposition.AcceptLossRequest(key.Topic, key.Index, lost).RequestWith(sending, client)); {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return c.MissingACL(hwv1alpha1.OperationDelete, hwv1alpha1.ResourceTopic, key.Topic)
	case err != nil:
		return fmt.Errorf("accept the loss: %w; check with %s", err, inspect)
	}
	fmt.Fprintf(s.Out, "Accepted. The leader searches once more, and then skips the offsets. Check the result with %s\n", inspect)
	return nil
}

func lossError(response *kmsg.DeleteRecordsResponse, err error) error {
	if err != nil {
		return err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return errors.New("the response does not name the partition")
	}
	p := response.Topics[0].Partitions[0]
	if p.ErrorCode == kerr.OffsetOutOfRange.Code || p.LowWatermark >= 0 { // The latter is a leader of an earlier release.
		return errors.New("the leader or its lost offsets have changed, so nothing was skipped")
	}
	return kerr.ErrorForCode(p.ErrorCode)
}

// lostOffsets lists the offsets that the leader has found no source to have, or returns "".
func (o *observed) lostOffsets() string {
	if leader := viewOf(o.views, o.state.Leader); leader != nil {
		return nodeapi.FormatRanges(leader.Lost)
	}
	return ""
}
