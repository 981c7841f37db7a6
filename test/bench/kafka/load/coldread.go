package load

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
)

// The consumer reads 100,000 records per second for 3 s. A fixed rate disturbs each system equally, whereas an unlimited
// consumer would take the cores from the producer.
const coldRecords, coldInterval = 300_000, 10 * time.Microsecond

// coldRead is a consumer that reads a topic from the disk.
type coldRead struct{ *producer }

func newColdRead(ctx context.Context, target Target) (disturbance, error) {
	filler, err := newProducer(ctx, target, groupPartitions, randomValues())
	if err != nil {
		return nil, err
	}
	return coldRead{filler}, filler.sendAll(ctx, target.scaled(coldRecords))
}

func (c coldRead) prepare(context.Context) error { return c.target.Evict(c.topic) }

func (c coldRead) run(ctx context.Context) error {
	client, err := c.target.Client(kgo.ConsumeTopics(c.topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return err
	}
	defer client.Close()
	before, beforeErr := benchmark.DiskReads(c.target.Pids())
	err = poll(ctx, client, c.sent, coldInterval)
	after, afterErr := benchmark.DiskReads(c.target.Pids())
	if err := errors.Join(beforeErr, err, afterErr); err != nil {
		return err
	}
	if consumed := int64(c.sent) * largeValueBytes; after-before < consumed*9/10 {
		return fmt.Errorf("only %d of %d consumed bytes came from the disk; set TMPDIR to a directory on a disk", after-before, consumed)
	}
	return nil
}
