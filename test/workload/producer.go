package workload

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// NewClient returns an idempotent acks=all client that retries quickly and indefinitely. options override these
// defaults. It fails if the cluster assigns no producer ID within 30 s.
func NewClient(seeds []string, options ...kgo.Opt) (*kgo.Client, error) {
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.ProduceRequestTimeout(5 * time.Second),
		kgo.UnknownTopicRetries(-1),
		kgo.AlwaysRetryEOF(), // otherwise a broker killed before its first response fails the buffered records
	}, options...)...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(30*time.Second))
	defer cancel()
	if _, _, err := client.ProducerID(ctx); err != nil {
		client.Close()
		return nil, fmt.Errorf("get a producer id: %w", err)
	}
	return client, nil
}

// Config configures a Producer.
type Config struct {
	Topic string
	// Partition receives the records of the default Record function, and is the one that Verify reads.
	Partition int32
	// Interval is the time between records. It must be positive.
	Interval time.Duration
	// Record builds the record with a number. It defaults to the encoding that Verify requires.
	Record func(number uint64) *kgo.Record
	// OnResult, if set, is called serially with the outcome of each record. It must not call the Producer.
	OnResult func(Result)
}

// Result is the outcome of one record.
type Result struct {
	Number     uint64
	Sent, Done time.Time
	Offset     int64 // valid if Err is nil
	Err        error
}

// Producer writes records numbered 0, 1, 2, ... at a steady rate and tracks their acknowledgements.
type Producer struct {
	client *kgo.Client
	config Config
	cancel context.CancelFunc
	done   chan struct{}
	close  func() // closes client once

	mu      sync.Mutex
	acked   []bool // by number
	offsets map[uint64]int64
	count   int
	lastAck time.Time
	failed  error
}

// Start produces one record per interval to partition 0, using the defaults of NewClient.
func Start(seeds []string, topic string, interval time.Duration, options ...kgo.Opt) (*Producer, error) {
	client, err := NewClient(seeds, options...)
	if err != nil {
		return nil, err
	}
	return Run(client, Config{Topic: topic, Interval: interval}), nil
}

// Run produces in the background until Stop or Abort, which close the client.
func Run(client *kgo.Client, config Config) *Producer {
	if config.Record == nil {
		config.Record = func(number uint64) *kgo.Record { return &kgo.Record{Partition: config.Partition, Value: value(number)} }
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &Producer{
		client: client, config: config, cancel: cancel, close: sync.OnceFunc(client.Close),
		done: make(chan struct{}), offsets: map[uint64]int64{},
	}
	go p.run(ctx)
	return p
}

func value(number uint64) []byte { return binary.BigEndian.AppendUint64(nil, number) }

func (p *Producer) run(ctx context.Context) {
	defer close(p.done)
	ticker := time.NewTicker(p.config.Interval)
	defer ticker.Stop()
	for number := uint64(0); ; number++ {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		p.mu.Lock()
		p.acked = append(p.acked, false)
		p.mu.Unlock()
		record, sent := p.config.Record(number), time.Now()
		record.Topic = p.config.Topic
		// Records outlive ctx so that Stop can flush them.
		p.client.Produce(context.Background(), record, func(r *kgo.Record, err error) {
			p.finish(Result{Number: number, Sent: sent, Done: time.Now(), Offset: r.Offset, Err: err})
		})
	}
}

func (p *Producer) finish(r Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.config.OnResult != nil {
		p.config.OnResult(r)
	}
	if r.Err != nil {
		p.failed = errors.Join(p.failed, fmt.Errorf("record %d: %w", r.Number, r.Err))
		return
	}
	p.acked[r.Number], p.offsets[r.Number], p.lastAck = true, r.Offset, r.Done
	p.count++
}

// Acked returns the number of acknowledged records and the time of the latest acknowledgement.
func (p *Producer) Acked() (count int, last time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.count, p.lastAck
}

// Stop stops producing and waits until every record is acknowledged or has failed.
func (p *Producer) Stop(ctx context.Context) error {
	defer p.Abort()
	p.cancel()
	var err error
	select {
	case <-p.done:
		err = p.client.Flush(ctx)
	case <-ctx.Done(): // Produce blocks while the client's buffer is full
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("records are still not acknowledged: %w", err)
	}
	return nil
}

// Abort stops producing and fails the records in flight. It may follow Stop.
func (p *Producer) Abort() {
	p.cancel()
	p.close()
	<-p.done
}
