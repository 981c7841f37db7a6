package partition

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/metadata"
)

type electOptions struct {
	broker      *int32 // nil selects the best candidate
	yes, dryRun bool
	format      session.Format
}

// ElectCommand returns the elect command.
func ElectCommand(s *session.Session) *cobra.Command {
	var o electOptions
	var broker int32
	cmd := &cobra.Command{
		Use:   "elect NAME | TOPIC/INDEX",
		Short: "Elect a leader for an offline partition, losing the records that it lacks",
		Long: `Compare the logs of a leaderless partition's replicas, and after confirmation elect the one with the latest leader
epoch and the longest log. This unclean election permanently loses the records that the new leader lacks. It changes no
config, and fails if the candidates change before it is confirmed.

With ACLs, the principal needs Alter on the cluster.`,
		Example: fmt.Sprintf("  %[1]s elect orders --dry-run\n  %[1]s elect orders/3 --broker 2 --user admin", s.Program),
		Args:    onePartition, ValidArgsFunction: s.CompletePartition(),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("broker") {
				o.broker = &broker
			}
			if o.format != "" && !o.yes && !o.dryRun {
				return session.Usagef("--output shows no prompt; add --yes or --dry-run")
			}
			return elect(cmd.Context(), s, args[0], o)
		},
	}
	cmd.Flags().Int32Var(&broker, "broker", 0, "broker to elect (default: the best candidate)")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "elect without asking for confirmation")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "print the candidates and change nothing")
	o.format.AddFlag(cmd)
	return s.BindClient(cmd)
}

func elect(ctx context.Context, s *session.Session, arg string, o electOptions) error {
	reading, cancel := s.WithTimeout(ctx)
	defer cancel()
	object, c, err := connect(reading, s, arg)
	if err != nil {
		return err
	}
	defer c.Close()
	report, request, err := prepareElection(reading, c, object, arg, o.broker)
	if err != nil {
		return err
	}
	if o.format == "" || o.dryRun {
		if err := o.format.Print(s.Out, report, report.render); err != nil {
			return err
		}
	}
	if report.obstacle != nil || o.dryRun {
		return report.obstacle
	}
	// Missing credentials are reported before the prompt.
	client, err := c.Kafka(reading)
	if err != nil {
		return err
	}
	defer client.Close()
	if !o.yes && !session.Confirm(ctx, s.In, s.ErrOut, fmt.Sprintf("Elect broker %d? Type yes to continue: ", report.Broker)) {
		return errors.New("the election was not confirmed, and nothing was changed; type yes at the prompt, or pass --yes in a script")
	}
	electing, cancel := s.WithTimeout(ctx)
	defer cancel()
	response, err := request.RequestWith(electing, client)
	if err == nil {
		err = electionError(response)
	}
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return c.MissingACL(hwv1alpha1.OperationAlter, hwv1alpha1.ResourceCluster, "")
	} else if err != nil {
		return explainElection(err, s.Suggest("partition", arg))
	}
	report.Elected = true
	return o.format.Print(s.Out, report, func(w io.Writer) {
		fmt.Fprintf(w, "Elected broker %d as the leader of %s.\n", report.Broker, session.Text(report.key().String()))
	})
}

// locate reads the committed state of the partition that arg names.
func locate(ctx context.Context, c *session.Cluster, object *hwv1alpha1.Partition, arg string) (*observed, *metadata.Topic, error) {
	m, err := c.Metadata(ctx)
	if err != nil {
		return nil, nil, err
	}
	o := &observed{rs: c.ReplicaSet, object: object, image: m.Image}
	key, err := o.identify(ctx, c, arg)
	if err != nil {
		return nil, nil, err
	}
	topic, found := o.image.Topic(key.Topic)
	if !found || int(key.Index) >= topic.NumPartitions() {
		return nil, nil, o.notFound(key, topic)
	}
	o.state = partitionstate.OfTopic(o.image, topic, o.rs)[key.Index]
	return o, topic, nil
}

// prepareElection compares the replicas. The request is valid only for the metadata that the comparison used.
func prepareElection(ctx context.Context, c *session.Cluster, object *hwv1alpha1.Partition, arg string, broker *int32) (*ElectionReport, *kmsg.ElectLeadersRequest, error) {
	o, topic, err := locate(ctx, c, object, arg)
	if err != nil {
		return nil, nil, err
	}
	key := o.state.Key
	if o.state.Leader >= 0 {
		return nil, nil, fmt.Errorf("partition %s needs no election: broker %d is its leader", key, o.state.Leader)
	}
	var active []int32
	for _, id := range o.state.Assignment {
		if o.brokerState(id) == hwv1alpha1.NodeUnfenced {
			active = append(active, id)
		}
	}
	o.views = c.Views(ctx, active, url.Values{"topic": {key.Topic}, "index": {fmt.Sprint(key.Index)}})
	report := compareCandidates(o, broker)
	return report, logposition.DesignationRequest(o.image, topic, key.Index, ident.NodeID(report.Broker)), nil
}

func electionError(response *kmsg.ElectLeadersResponse) error {
	if response.ErrorCode != 0 {
		return kerr.ErrorForCode(response.ErrorCode)
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return errors.New("the response does not name the partition")
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}

// explainElection adds the remedy. inspect is the command that shows the partition.
func explainElection(err error, inspect string) error {
	switch {
	case errors.Is(err, kerr.InvalidUpdateVersion):
		return errors.New("the candidates changed after they were compared, so no leader was elected; run the command again")
	case errors.Is(err, kerr.ElectionNotNeeded):
		return fmt.Errorf("the partition has a leader by now; see %s", inspect)
	case errors.Is(err, kerr.InvalidRequest):
		return errors.New("the active controller cannot elect a named replica, so no leader was elected; upgrade the nodes, or set uncleanLeaderElection on the topic")
	}
	return fmt.Errorf("the election failed or its result is unknown: %w; check with %s", err, inspect)
}
