package groups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
)

// selection is the value of --topic. A topic without partitions stands for all of them.
type selection map[string][]int32

func (s selection) addFlag(cli *session.Session, cmd *cobra.Command, usage string) {
	cmd.Flags().VarP(s, "topic", "t", usage)
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("topic", cli.CompleteTopics()))
}

// Set implements pflag.Value, for TOPIC,TOPIC or TOPIC:PARTITION,PARTITION.
func (s selection) Set(value string) error {
	names, indexes, partial := strings.Cut(value, ":")
	var partitions []int32
	if partial {
		for text := range strings.SplitSeq(indexes, ",") {
			index, err := strconv.ParseUint(text, 10, 31)
			if err != nil || strings.Contains(names, ",") {
				return errors.New("use TOPIC or TOPIC:0,1,2, and repeat the flag for another topic")
			}
			partitions = append(partitions, int32(index))
		}
	}
	for name := range strings.SplitSeq(names, ",") {
		if err := topicname.Check(name); err != nil {
			return err
		}
		if earlier, seen := s[name]; !partial || seen && earlier == nil {
			s[name] = nil
		} else {
			s[name] = append(earlier, partitions...)
		}
	}
	return nil
}

// String implements pflag.Value.
func (s selection) String() string { return strings.Join(s.topics(), ",") }

// Type implements pflag.Value.
func (selection) Type() string { return "topic" }

func (s selection) topics() []string { return slices.Sorted(maps.Keys(s)) }

// partitions checks the selection against the cluster's topics, and expands it.
func (r request) partitions(ctx context.Context, client *kgo.Client, s selection) (selected kadm.TopicsSet, err error) {
	metadata, err := kadm.NewClient(client).Metadata(ctx, s.topics()...)
	if session.DeniedResource(err) != "" { // kadm does not name the topic.
		for _, name := range s.topics() {
			if _, err := kadm.NewClient(client).Metadata(ctx, name); session.DeniedResource(err) != "" {
				return nil, r.cluster.MissingACL(hwv1alpha1.OperationRead, hwv1alpha1.ResourceTopic, name)
			}
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read the metadata of the topics: %w", err)
	}
	for _, name := range s.topics() {
		detail, indexes := metadata.Topics[name], s[name]
		switch count := int32(len(detail.Partitions)); {
		case errors.Is(detail.Err, kerr.UnknownTopicOrPartition):
			return nil, fmt.Errorf("topic %s does not exist; for the group's topics, run: %s", name, r.Suggest(r.kind.command, r.names[0]))
		case detail.Err != nil:
			return nil, fmt.Errorf("read the metadata of topic %s: %w", name, detail.Err)
		case indexes == nil:
			indexes = detail.Partitions.Numbers()
		case slices.Max(indexes) >= count:
			return nil, fmt.Errorf("topic %s has no partition %d; its partitions are 0 to %d", name, slices.Max(indexes), count-1)
		}
		selected.Add(name, indexes...)
	}
	return selected, nil
}
