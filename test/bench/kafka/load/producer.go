package load

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// producer writes to a topic of its own, to one partition after the other, as keyed records would spread.
type producer struct {
	target     Target
	client     *kgo.Client
	topic      string
	partitions int
	values     [][]byte
	// key, if set, returns the key of the nth record.
	key func(n int) []byte

	sent            int
	pending         sync.WaitGroup
	acked, requests atomic.Int64
	failure         atomic.Pointer[error]
}

// newProducer creates a topic and writes a record to each partition, which opens connections and files.
func newProducer(ctx context.Context, target Target, partitions int, values [][]byte, options ...kgo.Opt) (*producer, error) {
	topic, err := target.CreateTopic(ctx, int32(partitions))
	if err != nil {
		return nil, err
	}
	p, err := producerFor(target, topic, partitions, values, options...)
	if err != nil {
		return nil, err
	}
	if err := p.sendAll(ctx, partitions); err != nil {
		p.client.Close()
		return nil, err
	}
	return p, nil
}

// producerFor returns a producer for an existing topic.
func producerFor(target Target, topic string, partitions int, values [][]byte, options ...kgo.Opt) (p *producer, err error) {
	p = &producer{target: target, topic: topic, partitions: partitions, values: values}
	defaults := []kgo.Opt{kgo.WithHooks(p), kgo.MetadataMinAge(100 * time.Millisecond), kgo.RecordDeliveryTimeout(time.Minute)}
	p.client, err = target.Client(append(defaults, options...)...)
	return p, err
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (p *producer) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.Produce.Int16() {
		p.requests.Add(1)
	}
}

// send produces the next record. The callback must call finished.
func (p *producer) send(ctx context.Context, callback func(*kgo.Record, error)) {
	record := &kgo.Record{Topic: p.topic, Partition: int32(p.sent % p.partitions), Value: p.values[p.sent%len(p.values)]}
	if p.key != nil {
		record.Key = p.key(p.sent)
	}
	p.sent++
	p.pending.Add(1)
	p.client.Produce(ctx, record, callback)
}

func (p *producer) finished(_ *kgo.Record, err error) {
	if err == nil {
		p.acked.Add(1)
	} else {
		failure := err // only a failure allocates
		p.failure.CompareAndSwap(nil, &failure)
	}
	p.pending.Done()
}

// wait returns when every record has a result, with the first failure.
func (p *producer) wait(ctx context.Context) error {
	defer context.AfterFunc(ctx, p.client.Close)() // fails the records in flight
	p.pending.Wait()
	if failure := p.failure.Load(); failure != nil {
		return fmt.Errorf("produce to %s: %w", p.topic, *failure)
	}
	return ctx.Err()
}

// sendAll produces records as fast as the client accepts them, and waits for their results.
func (p *producer) sendAll(ctx context.Context, records int) error {
	finished := p.finished
	for range records {
		p.send(ctx, finished)
	}
	return p.wait(ctx)
}

// measure runs work, which sends about the expected number of records. It checks the actual number against the
// acknowledgements and the topic.
func (p *producer) measure(ctx context.Context, meter *Meter, expected int, work func() (int, error)) (report.Sample, error) {
	acked, requests := p.acked.Load(), p.requests.Load()
	sample, err := meter.Measure(ctx, expected*len(p.values[0]), work)
	if err != nil {
		return sample, err
	}
	if got := p.acked.Load() - acked; got != sample.Records {
		return sample, fmt.Errorf("%d of %d records were acknowledged", got, sample.Records)
	}
	sample.Requests = p.requests.Load() - requests
	return sample, p.target.VerifyRecords(ctx, p.topic, p.acked.Load())
}

// Close implements Session.
func (p *producer) Close(ctx context.Context) error {
	p.client.Close()
	return p.target.DeleteTopic(ctx, p.topic)
}
