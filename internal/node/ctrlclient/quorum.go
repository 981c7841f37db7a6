package ctrlclient

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

// HighWatermark returns the end of the committed metadata log, as the quorum leader reports it.
func (c *Client) HighWatermark(ctx context.Context) (ident.Offset, error) {
	response, err := c.Request(ctx, laneQuorum, &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
		{Topic: ident.MetadataTopic, Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
	}})
	if err != nil {
		return 0, err
	}
	quorum, ok := response.(*kmsg.DescribeQuorumResponse)
	if !ok || quorum.ErrorCode != 0 || len(quorum.Topics) != 1 || len(quorum.Topics[0].Partitions) != 1 {
		return 0, errors.New("unexpected response to DescribeQuorum")
	}
	partition := &quorum.Topics[0].Partitions[0]
	if partition.HighWatermark < 0 { // A new leader has none until it has committed a record.
		return 0, ErrNoController
	}
	return ident.Offset(partition.HighWatermark), kerr.ErrorForCode(partition.ErrorCode)
}
