package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/nodes"
)

// AwaitHealthy waits until every node reports 3 brokers, and a leader and a full ISR for each partition of the topics.
func (c *Cluster) AwaitHealthy(ctx context.Context, topics ...string) error {
	return c.AwaitMetadata(ctx, c.Nodes, topics, func(metadata *kmsg.MetadataResponse) error {
		if len(metadata.Brokers) != Size {
			return fmt.Errorf("%d of %d brokers are registered", len(metadata.Brokers), Size)
		}
		return checkISRs(metadata, Size)
	})
}

// AwaitISRs waits until the nodes report a leader and an ISR of exactly the given size for each partition of a topic.
func (c *Cluster) AwaitISRs(ctx context.Context, of []Node, topic string, size int) error {
	return c.AwaitMetadata(ctx, of, []string{topic}, func(metadata *kmsg.MetadataResponse) error { return checkISRs(metadata, size) })
}

func checkISRs(metadata *kmsg.MetadataResponse, size int) error {
	for _, topic := range metadata.Topics {
		for _, p := range topic.Partitions {
			if p.Leader < 0 || len(p.ISR) != size {
				return fmt.Errorf("partition %d has leader %d and ISR %v", p.Partition, p.Leader, p.ISR)
			}
		}
	}
	return nil
}

// pausePerPartition slows the polling of a large topic, whose responses would take CPU from the awaited work.
const pausePerPartition = 20 * time.Microsecond

// AwaitMetadata polls each of the nodes every 10 ms plus pausePerPartition, until it knows the topics and check accepts
// its metadata.
func (c *Cluster) AwaitMetadata(ctx context.Context, of []Node, topics []string, check func(*kmsg.MetadataResponse) error) error {
	for _, n := range of {
		seed := c.admin.SeedBrokers()[slices.Index(c.Addresses(), n.Address)]
		err := nodes.Eventually(ctx, fmt.Sprintf("metadata of %s node %d", c.System, n.ID), timeout, func(ctx context.Context) error {
			request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
			for _, name := range topics {
				request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
			}
			response, err := request.RequestWith(ctx, seed)
			if err != nil {
				return err
			}
			var partitions int
			for _, topic := range response.Topics {
				partitions += len(topic.Partitions)
				if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
					return err
				}
			}
			if err = check(response); err != nil {
				time.Sleep(time.Duration(partitions) * pausePerPartition)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// QuorumLeader returns the id of the active controller.
func (c *Cluster) QuorumLeader(ctx context.Context) (id int32, err error) {
	err = nodes.Eventually(ctx, "describe the quorum", timeout, func(ctx context.Context) error {
		_, quorum, err := nodes.DescribeQuorum(ctx, c.admin.SeedBrokers()[0])
		if err == nil {
			id = quorum.LeaderID
		}
		return err
	})
	return id, err
}
