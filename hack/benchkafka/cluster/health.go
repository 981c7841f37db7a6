package cluster

import (
	"context"
	"fmt"
	"slices"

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
		for _, topic := range metadata.Topics {
			for _, p := range topic.Partitions {
				if p.Leader < 0 || len(p.ISR) != Size {
					return fmt.Errorf("partition %d has leader %d and ISR %v", p.Partition, p.Leader, p.ISR)
				}
			}
		}
		return nil
	})
}

// AwaitMetadata polls each of the nodes every 10 ms, until it knows the topics and check accepts its metadata.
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
			for _, topic := range response.Topics {
				if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
					return err
				}
			}
			return check(response)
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
