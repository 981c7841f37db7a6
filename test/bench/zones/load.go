package zones

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
	"github.com/highwater-io/highwater/test/nodes"
)

const (
	partitions  = 100
	recordBytes = 10_000
	// linger lets the 5 requests that a producer has in flight cover the relay's latency.
	linger = 100 * time.Millisecond
)

// load has a producer and a consumer in each zone, on a topic that broker 1 leads. Each consumer reads every record.
type load struct {
	cluster *cluster.Cluster
	topic   string
	clients []*kgo.Client
	// The bytes that clients have exchanged with the brokers of other zones.
	producerBytes, consumerBytes atomic.Int64
	acked, consumed              atomic.Int64

	stopProducing, stopConsuming context.CancelFunc
	producing, consuming         errgroup.Group

	mu       sync.Mutex
	timings  timings
	lastAck  time.Time
	writeErr error
}

// timings describe the records since they were last taken.
type timings struct {
	requests, acks, endToEnd []time.Duration
	// longestGap is the longest time without an acknowledgement.
	longestGap time.Duration
}

func startLoad(ctx context.Context, c *cluster.Cluster, rate int, relayed bool) (_ *load, err error) {
	topic := cluster.Topic{Partitions: partitions, Replicas: []int32{1, 2, 3}}
	if c.System == report.Highwater {
		topic.Configs = map[string]string{topicconfig.RelayEnable: strconv.FormatBool(relayed)}
	}
	l := &load{cluster: c, lastAck: time.Now()}
	if l.topic, err = c.AddTopic(ctx, topic); err != nil {
		return nil, err
	}
	producing, stopProducing := context.WithCancel(ctx)
	consuming, stopConsuming := context.WithCancel(ctx)
	l.stopProducing, l.stopConsuming = stopProducing, stopConsuming
	for _, node := range c.Nodes {
		producer, producerErr := c.ClientIn(node.ID, &l.producerBytes, kgo.DefaultProduceTopic(l.topic), kgo.ProducerLinger(linger), kgo.WithHooks(l))
		consumer, consumerErr := c.ClientIn(node.ID, &l.consumerBytes, kgo.ConsumeTopics(l.topic), kgo.Rack(cluster.Zone(node.ID)))
		if err := errors.Join(producerErr, consumerErr); err != nil {
			return nil, err
		}
		l.clients = append(l.clients, producer, consumer)
		l.producing.Go(func() error { return l.produce(producing, producer, rate/len(c.Nodes), uint64(node.ID)) })
		l.consuming.Go(func() error { return l.consume(consuming, consumer) })
	}
	return l, nil
}

// produce writes on a fixed schedule until ctx ends. A value has the time at which it was due, random bytes, and their checksum.
func (l *load) produce(ctx context.Context, client *kgo.Client, rate int, seed uint64) error {
	random := rand.NewChaCha8([32]byte{byte(seed)})
	began, interval := time.Now(), time.Second*recordBytes/time.Duration(rate)
	for i := 0; ctx.Err() == nil; i++ {
		due := began.Add(time.Duration(i) * interval)
		time.Sleep(time.Until(due))
		value := make([]byte, recordBytes)
		_, _ = random.Read(value[:64]) // cannot fail
		binary.BigEndian.PutUint64(value[4:], uint64(due.UnixNano()))
		binary.BigEndian.PutUint32(value, crc32.ChecksumIEEE(value[4:]))
		record := &kgo.Record{Partition: int32(i % partitions), Value: value}
		client.Produce(context.WithoutCancel(ctx), record, func(_ *kgo.Record, err error) { l.acknowledged(due, err) })
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	return client.Flush(ctx)
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (l *load) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, request kgo.BrokerE2E) {
	if key == kmsg.Produce.Int16() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.timings.requests = append(l.timings.requests, request.DurationE2E())
	}
}

func (l *load) acknowledged(due time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.writeErr = err
		return
	}
	now := time.Now()
	l.acked.Add(1)
	l.timings.acks = append(l.timings.acks, now.Sub(due))
	l.timings.longestGap, l.lastAck = max(l.timings.longestGap, now.Sub(l.lastAck)), now
}

// consume checks that the replica in its zone has every offset once, with an intact value.
func (l *load) consume(ctx context.Context, client *kgo.Client) error {
	var next [partitions]int64
	for {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err := fetches.Err(); err != nil && !kerr.IsRetriable(err) {
			return fmt.Errorf("consume: %w", err)
		}
		var ages []time.Duration
		for r := range fetches.RecordsAll() {
			if r.Offset != next[r.Partition] || binary.BigEndian.Uint32(r.Value) != crc32.ChecksumIEEE(r.Value[4:]) {
				return fmt.Errorf("partition %d returned offset %d instead of %d, or a corrupt value", r.Partition, r.Offset, next[r.Partition])
			}
			next[r.Partition]++
			ages = append(ages, time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(r.Value[4:])))))
		}
		l.consumed.Add(int64(len(ages)))
		l.mu.Lock()
		l.timings.endToEnd = append(l.timings.endToEnd, ages...)
		l.mu.Unlock()
	}
}

func (l *load) takeTimings() (t timings) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t, l.timings = l.timings, timings{}
	t.longestGap = max(t.longestGap, time.Since(l.lastAck))
	return t
}

// stop fails unless every record was acknowledged, and every consumer has read exactly those. It deletes the topic.
func (l *load) stop(ctx context.Context) error {
	l.stopProducing()
	err := l.producing.Wait()
	caughtUp := nodes.Eventually(ctx, "consume every record", time.Minute, func(context.Context) error {
		if got, want := l.consumed.Load(), l.acked.Load()*cluster.Size; got != want {
			return fmt.Errorf("consumers have %d of %d records", got, want)
		}
		return nil
	})
	l.stopConsuming()
	err = errors.Join(err, caughtUp, l.consuming.Wait(), l.cluster.VerifyRecords(ctx, l.topic, l.acked.Load()))
	for _, client := range l.clients {
		client.Close()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return errors.Join(err, l.writeErr, l.cluster.DeleteTopic(ctx, l.topic))
}
