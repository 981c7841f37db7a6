package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/test/history"
)

const (
	sendInterval = 50 * time.Millisecond // of each partition
	// maxUnacked bounds the records of a partition that wait in the producer, below what a history.Stream remembers.
	maxUnacked = 4000
	// maxStoredBytes is the most that a record takes in a log: its value, its key and a batch of its own.
	maxStoredBytes = recordBytes + 100
	tailName       = "the consumer"
)

// logs writes to every partition of the manifests without a pause, follows them with a consumer, deletes records, and
// reads each replica in turn.
type logs struct {
	*soak
	configs            map[string]topicconfig.Values
	producer, consumer *kgo.Client
	random             *rand.Rand

	deletions, snapshots atomic.Int64
}

func newLogs(_ context.Context, s *soak) (soakWorkload, error) {
	image, err := s.audit.current()
	if err != nil {
		return nil, err
	}
	l, record := &logs{soak: s, configs: map[string]topicconfig.Values{}, random: s.newRandom()}, s.clients.record
	record.streams = map[topicPartition]*history.Stream{}
	for _, p := range s.partitions {
		config, err := topicconfig.Defaults{}.Values(topicconfig.In(image, p.topic))
		if err != nil {
			return nil, err
		}
		l.configs[p.topic], record.streams[p] = config, history.NewStream(&record.streamed, p.topic, p.index, cleanupOf(config))
	}
	l.producer, err = kgo.NewClient(append(s.clients.options(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1),
		kgo.ProducerLinger(2*sendInterval), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProduceRequestTimeout(4*time.Second),
		kgo.MaxBufferedRecords(len(s.partitions)*maxUnacked))...)
	if err != nil {
		return nil, err
	}
	l.consumer, err = kgo.NewClient(append(s.clients.options(), kgo.ConsumeTopics(s.audit.topics...),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(500*time.Millisecond))...)
	return l, err
}

func cleanupOf(config topicconfig.Values) history.Cleanup {
	cleanup := history.Cleanup{Compact: config.Compact, TombstoneAge: time.Duration(config.DeleteRetentionMs) * time.Millisecond}
	if config.Delete {
		cleanup.Age, cleanup.Records = time.Duration(max(config.RetentionMs, 0))*time.Millisecond, config.RetentionBytes/maxStoredBytes
	}
	return cleanup
}

func (l *logs) run(ctx context.Context) {
	defer l.producer.Close()
	defer l.consumer.Close()
	var running sync.WaitGroup
	defer running.Wait()
	for _, p := range l.partitions {
		keys := &keys{random: rand.New(rand.NewPCG(l.random.Uint64(), 0))}
		running.Go(func() { l.produce(ctx, p, keys) })
	}
	running.Go(func() { l.clients.probe(ctx, 500*time.Millisecond) })
	running.Go(func() { l.deleteRecords(ctx) })
	running.Go(func() { l.readReplicas(ctx) })
	for ctx.Err() == nil {
		l.clients.poll(ctx, l.consumer, history.Op{Kind: history.Poll, Client: tailName})
	}
}

// keys draws the keys of one partition. The first few are written once and must stay. Half of the other records rewrite
// or delete a few hot keys. The rest use new keys that are deleted about 20 s later and never written again, so that a
// key that returns stays visible, and tombstones that are never removed fill the disk.
type keys struct {
	random *rand.Rand
	drawn  uint64
	live   []uint64
}

const lastingKeys, hotKeys, passingKeys = 16, 32, 100

func (k *keys) next() (key uint64, tombstone bool) {
	k.drawn++
	switch {
	case k.drawn <= lastingKeys:
		return k.drawn, false
	case k.random.IntN(2) == 0:
		return lastingKeys + 1 + k.random.Uint64N(hotKeys), k.random.IntN(10) == 0
	case len(k.live) < passingKeys:
		k.live = append(k.live, hotKeys+k.drawn)
		return hotKeys + k.drawn, false
	}
	key, k.live = k.live[0], k.live[1:]
	return key, true
}

func (l *logs) produce(ctx context.Context, p topicPartition, keys *keys) {
	record, ticker := l.clients.record, time.NewTicker(sendInterval)
	defer ticker.Stop()
	for ; ctx.Err() == nil; <-ticker.C {
		if sent, acked := l.progress(p); sent-acked >= maxUnacked {
			continue
		}
		key, tombstone := keys.next()
		r, value := &kgo.Record{Topic: p.topic, Partition: p.index, Key: strconv.AppendUint(nil, key, 10)}, uint64(0)
		if !tombstone {
			value = keys.random.Uint64N(garbled-1) + 1
			r.Value = encode(value)
		}
		var want int64
		record.stream(p, func(s *history.Stream) { want = s.Send(key, value, record.now()) })
		l.producer.Produce(context.Background(), r, func(r *kgo.Record, err error) {
			if err == nil {
				record.stream(p, func(s *history.Stream) { s.Ack(want, r.Offset, record.now()) })
			} else if !errors.Is(err, kgo.ErrClientClosed) {
				record.complain("the idempotent producer failed a record of %s: %v", p, err)
			}
		})
	}
}

func (l *logs) progress(p topicPartition) (sent, acked int64) {
	l.clients.record.stream(p, func(s *history.Stream) { sent, acked = s.Sent(), s.Acked() })
	return sent, acked
}

// deleteRecords shortens partition 0 of the topics that allow it, usually to the middle of a batch or a segment. The
// other partitions are left to retention.
func (l *logs) deleteRecords(ctx context.Context) {
	allowed := slices.DeleteFunc(slices.Clone(l.partitions), func(p topicPartition) bool { return p.index > 0 || !l.configs[p.topic].Delete })
	for rest(ctx, 3*time.Second) {
		p := allowed[l.random.IntN(len(allowed))]
		_, acked := l.progress(p)
		before := max(0, acked-l.random.Int64N(400))
		l.clients.record.stream(p, func(s *history.Stream) { s.Delete(before) })
		request := kmsg.NewPtrDeleteRecordsRequest()
		request.TimeoutMillis = 3000
		request.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: p.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: p.index, Offset: before}}}}
		response, err := request.RequestWith(ctx, l.clients.admin)
		if err != nil || len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
			continue
		}
		if result := response.Topics[0].Partitions[0]; kerr.ErrorForCode(result.ErrorCode) == nil {
			l.clients.record.stream(p, func(s *history.Stream) { s.Deleted(max(before, result.LowWatermark)) })
			l.deletions.Add(1)
		}
	}
}

// settle requires that everything sent so far is acknowledged, reaches the consumer and every replica, and is compacted
// on every replica although the writes continue.
func (l *logs) settle(ctx context.Context) error {
	l.Say("every replica must have all records and compact them")
	ends := map[topicPartition]int64{}
	for _, p := range l.partitions {
		ends[p], _ = l.progress(p)
	}
	for _, p := range l.partitions {
		if err := l.settlePartition(ctx, p, ends[p]); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
	}
	if l.deletions.Load() == 0 {
		return errors.New("no DeleteRecords succeeded")
	}
	return l.settleBucket(ctx)
}

func (l *logs) settlePartition(ctx context.Context, p topicPartition, end int64) error {
	const within = 90 * time.Second
	var replicas []replica
	err := l.Eventually(ctx, within, func(context.Context) (err error) {
		l.clients.record.stream(p, func(s *history.Stream) {
			if s.Acked() < end || s.Position(tailName) < end {
				err = fmt.Errorf("of %d records, %d are acknowledged, and the consumer is at offset %d", end, s.Acked(), s.Position(tailName))
			}
		})
		if err == nil {
			replicas, err = l.audit.replicasOf(p)
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, r := range replicas {
		if err := l.Eventually(ctx, within, func(ctx context.Context) error { return l.checkCompacted(ctx, r, end) }); err != nil {
			return fmt.Errorf("node %d: %w", r.node, err)
		}
	}
	return nil
}

func (l *logs) String() string {
	return fmt.Sprintf("logs: %d partitions, %d DeleteRecords, %d reads of a whole replica", len(l.partitions), l.deletions.Load(), l.snapshots.Load())
}
