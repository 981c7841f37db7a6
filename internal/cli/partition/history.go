package partition

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	// historyRecords is how much of the metadata log the timeline covers. An idle quorum appends 2 records per second,
	// so this is about 7 hours and 4 MB.
	historyRecords    = 50_000
	historyFetchBytes = 1 << 20
)

// read scans the end of the committed metadata log, from where the last call has stopped. An observer would not do: it
// merges the changes of one fetch and starts at a snapshot, although the log usually reaches further back.
func (h *history) read(ctx context.Context, c *session.Cluster, m *session.Metadata, key partitionstate.Key) error {
	topic, _ := m.Image.Topic(key.Topic)
	if id := (ident.TopicPartition{Topic: topic.ID, Index: key.Index}); h.id != id {
		*h = history{id: id}
	}
	current, _ := m.Image.Partition(h.id)
	h.assigned = current.Replicas
	conn, err := c.Dialer.Dial(ctx, c.Address(int32(m.Leader), specs.PortController))
	if err != nil {
		return err
	}
	defer conn.Close()
	last, _ := m.Image.Position()
	// A fetch at offset 0, which holds no metadata record, would return a snapshot.
	for h.skipTo(max(1, last-historyRecords)); h.next <= last; {
		response, err := fetch(ctx, conn, h.next, m.Epoch)
		if err != nil {
			return err
		}
		from := h.next
		h.skipTo(ident.Offset(response.LogStartOffset))
		for b, err := range metadata.ReadBatches(response.RecordBatches) {
			if errors.Is(err, batch.ErrTruncated) || err == nil && b.BaseOffset > last {
				break
			} else if err != nil {
				return err
			}
			h.add(b)
		}
		if h.next <= from {
			return fmt.Errorf("the quorum leader returned no records at offset %d", from)
		}
	}
	h.isr, h.replicas = current.ISR, current.Replicas // The records that set them may precede the scan.
	return nil
}

// fetch reads the metadata log as an observer. The current epoch as the last fetched one is valid at any offset.
func fetch(ctx context.Context, conn *wire.Conn, offset ident.Offset, epoch ident.Epoch) (*kmsg.FetchResponseTopicPartition, error) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.CurrentLeaderEpoch, partition.LastFetchedEpoch = int32(epoch), int32(epoch)
	partition.FetchOffset, partition.PartitionMaxBytes = int64(offset), historyFetchBytes
	request := kmsg.NewPtrFetchRequest()
	wire.SetFetchReplica(request, int32(ident.NoNode), -1)
	request.MaxBytes = historyFetchBytes
	request.Topics = []kmsg.FetchRequestTopic{{Topic: ident.MetadataTopic, TopicID: ident.MetadataTopicID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	response, err := request.RequestWith(ctx, conn)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return nil, errors.New("the response does not contain the metadata partition")
	}
	result := &response.Topics[0].Partitions[0]
	return result, kerr.ErrorForCode(result.ErrorCode)
}
