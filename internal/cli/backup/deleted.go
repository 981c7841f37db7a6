package backup

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// DeletedTopic is an element of the output of deleted.
type DeletedTopic struct {
	Topic     string     `json:"topic"`
	TopicID   ident.UUID `json:"topicId"`
	DeletedAt time.Time  `json:"deletedAt"`
	ExpiresAt time.Time  `json:"expiresAt"`
	// Bytes counts all replicas.
	Bytes      int64 `json:"bytes"`
	Partitions int32 `json:"partitions"`
	// Incomplete has the partitions of which no broker has reported an intact replica that was in sync.
	Incomplete []int32 `json:"incompletePartitions,omitempty"`
	// Awaited has the brokers that have not reported, and may have such a replica.
	Awaited []ident.NodeID `json:"awaitedBrokers,omitempty"`
}

func deletedCommand(s *session.Session) *cobra.Command {
	var format session.Format
	cmd := &cobra.Command{
		Use:   "deleted [REPLICASET]",
		Short: "List the deleted topics whose deletion can be undone",
		Long: `List the deleted topics whose replicas the brokers still keep, oldest first. This needs no bucket. To undo a deletion, apply
a Topic with spec.restore. If several topics had the same name, set restore.topic to the TOPIC-ID.`,
		Example: fmt.Sprintf(`  %s backup deleted logs`, s.Program),
		Args:    cobra.MaximumNArgs(1), ValidArgsFunction: s.CompleteReplicaSet(),
		RunE: func(cmd *cobra.Command, args []string) error {
			rs, err := s.ReplicaSet(cmd.Context(), append(args, "")[0])
			if err != nil {
				return err
			}
			image, err := readImage(cmd.Context(), s, rs)
			if err != nil {
				return err
			}
			topics := deletedTopics(image)
			return format.Print(s.Out, topics, func(w io.Writer) { writeDeleted(w, topics) })
		},
	}
	format.AddFlag(cmd)
	return s.Bind(cmd)
}

func readImage(ctx context.Context, s *session.Session, rs *resolved.ReplicaSet) (*metadata.Image, error) {
	ctx, cancel := s.WithTimeout(ctx)
	defer cancel()
	c, err := s.ConnectTo(ctx, rs)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	m, err := c.Metadata(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the metadata: %w", err)
	}
	return m.Image, nil
}

// deletedTopics omits those that every broker has dropped.
func deletedTopics(image *metadata.Image) []DeletedTopic {
	topics, grace := []DeletedTopic{}, brokerconfig.DeletionGraceOf(image)
	for _, t := range deletedtopic.All(image) {
		if held := t.Held(image); !held.Empty() || len(held.Needed) > 0 {
			topics = append(topics, DeletedTopic{
				Topic: t.Name, TopicID: t.ID, DeletedAt: t.DeletedAt(), ExpiresAt: t.DeletedAt().Add(grace),
				Bytes: held.Bytes, Partitions: t.Partitions, Incomplete: held.Incomplete, Awaited: held.Needed,
			})
		}
	}
	return topics
}

func writeDeleted(w io.Writer, topics []DeletedTopic) {
	if len(topics) == 0 {
		fmt.Fprintln(w, "The brokers keep no deleted topic.")
		return
	}
	table := session.NewTable(w, "TOPIC", "TOPIC-ID", "DELETED", "EXPIRES", "PARTITIONS", "SIZE", "STATE")
	for _, t := range topics {
		state := "complete"
		if len(t.Awaited) > 0 {
			state = "needs " + deletedtopic.List("broker", t.Awaited)
		} else if len(t.Incomplete) > 0 {
			state = "lacks " + deletedtopic.List("partition", t.Incomplete)
		}
		table.Row(t.Topic, t.TopicID, stamp(t.DeletedAt), stamp(t.ExpiresAt), t.Partitions, session.Bytes(t.Bytes), state)
	}
	table.Flush()
}
