package load

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/test/bench/kafka/child"
	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
)

// The consumer reads 100,000 records per second for 3 s. A fixed rate disturbs each system equally, whereas an unlimited
// consumer would take the cores from the producer.
const coldRecords, coldInterval = 300_000, 10 * time.Microsecond

// coldRead is a consumer that reads a topic from the disk.
type coldRead struct {
	*producer
	reader *child.Process[struct{}] // from prepare until the end of run
}

// ColdReader is the consumer of the workload cold-read.
var ColdReader = child.Program[coldTopic, struct{}]{Command: "cold-reader", Prepare: prepareColdReader}

type coldTopic struct {
	cluster.Login
	Name    string
	Records int
}

func prepareColdReader(ctx context.Context, topic coldTopic) (child.Work[struct{}], error) {
	client, err := topic.Client(kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) (struct{}, error) {
		client.AddConsumeTopics(topic.Name)
		return struct{}{}, poll(ctx, client, topic.Records, coldInterval)
	}, client.Ping(ctx)
}

func newColdRead(ctx context.Context, target Target) (disturbance, error) {
	filler, err := newProducer(ctx, target, groupPartitions, randomValues())
	if err != nil {
		return nil, err
	}
	return &coldRead{producer: filler}, filler.sendAll(ctx, target.scaled(coldRecords))
}

func (c *coldRead) prepare(ctx context.Context) (err error) {
	if err := c.target.Evict(c.topic); err != nil {
		return err
	}
	c.reader, err = ColdReader.Start(ctx, coldTopic{c.target.Login(), c.topic, c.sent})
	return err
}

func (c *coldRead) run(context.Context) error {
	defer c.reader.Stop()
	before, beforeErr := benchmark.DiskReads(c.target.Pids())
	_, err := c.reader.Run()
	after, afterErr := benchmark.DiskReads(c.target.Pids())
	if err := errors.Join(beforeErr, err, afterErr); err != nil {
		return err
	}
	if consumed := int64(c.sent) * largeValueBytes; after-before < consumed*9/10 {
		return fmt.Errorf("only %d of %d consumed bytes came from the disk; set TMPDIR to a directory on a disk", after-before, consumed)
	}
	return nil
}
