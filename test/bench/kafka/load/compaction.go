package load

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/nodes"
)

const (
	compactedBytes, compactedSegments = 192 << 20, 16
	minSegmentBytes                   = 1 << 20
	cleanerBackoff                    = "log.cleaner.backoff.ms"
)

// compaction makes every node compact a new partition, in which each key has 2 successive records.
type compaction struct {
	target       Target
	segmentBytes int
	filler       *producer
}

func newCompaction(ctx context.Context, target Target) (disturbance, error) {
	c := &compaction{target: target, segmentBytes: max(minSegmentBytes, target.scaled(compactedBytes/compactedSegments))}
	// By default, a cleaner would start up to 15 s after the producer.
	return c, target.SetBrokerConfig(ctx, cleanerBackoff, "100")
}

func (c *compaction) prepare(ctx context.Context) error {
	if err := c.deleteTopic(ctx); err != nil {
		return err
	}
	topic, err := c.target.AddTopic(ctx, cluster.Topic{Partitions: 1, Configs: map[string]string{"segment.bytes": strconv.Itoa(c.segmentBytes)}})
	if err != nil {
		return err
	}
	if c.filler, err = producerFor(c.target, topic, 1, randomValues()); err != nil {
		return err
	}
	c.filler.key = func(n int) []byte { return strconv.AppendInt(nil, int64(n/2), 10) }
	return c.filler.sendAll(ctx, compactedSegments*c.segmentBytes/largeValueBytes)
}

// run enables compaction, and waits until every replica has shrunk to 60%. The cleaners then have little left to do:
// they halve all segments but the last.
func (c *compaction) run(ctx context.Context) error {
	if err := c.target.SetTopicConfig(ctx, c.filler.topic, "cleanup.policy", "compact"); err != nil {
		return err
	}
	limit := int64(c.filler.sent) * largeValueBytes * 6 / 10
	return nodes.WaitFor(ctx, 2*time.Minute, func(context.Context) error {
		for _, n := range c.target.Nodes {
			size, err := n.SegmentBytes(c.filler.topic)
			if err != nil {
				return err
			}
			if size > limit {
				return fmt.Errorf("node %d has compacted %s to %d bytes, want at most %d", n.ID, c.filler.topic, size, limit)
			}
		}
		return nil
	})
}

func (c *compaction) deleteTopic(ctx context.Context) error {
	if c.filler == nil {
		return nil
	}
	return c.filler.Close(ctx)
}

func (c *compaction) Close(ctx context.Context) error {
	return errors.Join(c.deleteTopic(ctx), c.target.ResetBrokerConfig(ctx, cleanerBackoff))
}
