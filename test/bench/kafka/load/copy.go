package load

import (
	"context"
	"fmt"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// replicaCopy measures the time from the reassignment of a cached partition from 1 replica to 3, until all are in sync.
type replicaCopy struct {
	bytes int

	*producer
}

func (r replicaCopy) open(ctx context.Context, target Target) (Session, error) {
	r.bytes = target.scaled(r.bytes)
	topic, err := target.AddTopic(ctx, cluster.Topic{Replicas: []int32{target.Nodes[0].ID}, Configs: map[string]string{"min.insync.replicas": "1"}})
	if err != nil {
		return nil, err
	}
	if r.producer, err = producerFor(target, topic, 1, randomValues()); err != nil {
		return nil, err
	}
	return r, r.sendAll(ctx, r.bytes/largeValueBytes)
}

func (r replicaCopy) Round(ctx context.Context, meter *Meter) (report.Sample, error) {
	c := r.target.Cluster
	leader, followers := c.Nodes[0], c.Nodes[1:]
	sample, err := meter.Measure(ctx, r.bytes*len(followers)/cluster.Size, func() (int, error) {
		if err := c.Reassign(ctx, r.topic, leader.ID, followers[0].ID, followers[1].ID); err != nil {
			return 0, err
		}
		return r.sent, c.AwaitHealthy(ctx, r.topic)
	})
	if err != nil {
		return sample, err
	}
	for _, n := range followers {
		copied, err := n.SegmentBytes(r.topic)
		if err != nil {
			return sample, err
		}
		if want := int64(r.sent) * largeValueBytes; copied < want {
			return sample, fmt.Errorf("node %d is in sync with %d of at least %d bytes", n.ID, copied, want)
		}
	}
	if err := c.Reassign(ctx, r.topic, leader.ID); err != nil {
		return sample, err
	}
	if err := c.AwaitISRs(ctx, c.Nodes, r.topic, 1); err != nil {
		return sample, err
	}
	return sample, cluster.AwaitRemoval(ctx, followers, r.topic)
}
