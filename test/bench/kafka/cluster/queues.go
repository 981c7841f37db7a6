package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/nodes"
)

// AddQueue makes a share group start at the beginning of its topics.
func (c *Cluster) AddQueue(ctx context.Context, group string) error {
	return c.alterConfig(ctx, kmsg.ConfigResourceTypeGroupConfig, group,
		kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: "share.auto.offset.reset", Value: new("earliest")})
}

// AwaitQueue waits until a share group has its members, and each has partitions and the group's epoch.
func (c *Cluster) AwaitQueue(ctx context.Context, group string, members int) error {
	return nodes.Eventually(ctx, "assign the share group", timeout, func(ctx context.Context) error {
		described, err := kadm.NewClient(c.admin).DescribeShareGroups(ctx, group)
		assigned, g := 0, described[group]
		for _, m := range g.Members {
			if m.MemberEpoch == g.GroupEpoch && len(m.Assignment) > 0 {
				assigned++
			}
		}
		if err = errors.Join(err, g.Err); err == nil && assigned != members {
			err = fmt.Errorf("%d of %d members have their partitions", assigned, members)
		}
		return err
	})
}

// AwaitQueueDrained checks that the coordinator has stored an acknowledgement for every record of a share group.
func (c *Cluster) AwaitQueueDrained(ctx context.Context, group string, limit time.Duration) error {
	return nodes.Eventually(ctx, "drain the share group", limit, func(ctx context.Context) error {
		described, err := kadm.NewClient(c.admin).DescribeShareGroupOffsets(ctx, group)
		offsets := described[group].Offsets.Sorted()
		if err = errors.Join(err, described.Error()); err == nil && len(offsets) == 0 {
			err = errors.New("the group has no offsets")
		}
		for _, o := range offsets {
			if o.Lag != 0 {
				err = errors.Join(err, fmt.Errorf("partition %d has the lag %d", o.Partition, o.Lag))
			}
		}
		return err
	})
}
