package records

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// A chunk is the input that is sent before waiting for its acknowledgements.
const (
	maxChunkRecords = 10_000
	maxChunkBytes   = 1 << 20
	chunkLinger     = 20 * time.Millisecond
)

// The range of batch sizes that the client is configured with.
const (
	minBatchBytes = 512
	maxBatchBytes = maxLineBytes + 1<<20
)

// minBatchOverhead is the size of a batch with one empty record.
const minBatchOverhead = 68

// input is the record on a line, or the reason why the line has none.
type input struct {
	line   int
	record *kgo.Record
	err    error
}

type producer struct {
	topic       *topic
	client      *kgo.Client
	config      topicconfig.Values
	partitioner partitioner
	// partitionCount is the number of partitions when the command started.
	partitionCount int32
	dryRun         bool
	written        map[int32]Written
	// assumed is set if config has the built-in defaults, because the client may not read the topic's configs.
	assumed bool
}

// newProducer checks that the topic and the partition exist. The caller must close the client.
func newProducer(ctx context.Context, t *topic, partitioner partitioner, dryRun bool) (*producer, error) {
	partitions, err := t.partitions(ctx, partitioner.selected)
	if err != nil {
		return nil, err
	}
	partitioner.sticky = rand.N(len(partitions))
	p := &producer{topic: t, partitioner: partitioner, partitionCount: int32(len(partitions)), dryRun: dryRun, written: map[int32]Written{}}
	if p.config, err = t.config(ctx); errors.Is(err, kerr.TopicAuthorizationFailed) {
		// A producer needs only Write. The leader still checks the records.
		p.config, _ = topicconfig.Defaults{}.Values(topicconfig.Set{})
		p.assumed = true
	} else if err != nil {
		return nil, err
	}
	p.client, err = t.newClient(ctx,
		kgo.DefaultProduceTopic(t.name),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(min(max(p.config.MaxMessageBytes, minBatchBytes), maxBatchBytes)),
		kgo.MaxBufferedRecords(maxChunkRecords),
	)
	return p, err
}

// produce writes inputs until they end, one fails, or ctx ends while it waits for input.
func (p *producer) produce(ctx context.Context, inputs <-chan input) error {
	for {
		chunk, more, inputErr := p.nextChunk(ctx, inputs)
		if len(chunk) > 0 {
			// After an interrupt, the lines that were read are still written.
			if err := p.send(context.WithoutCancel(ctx), chunk); err != nil {
				return err
			}
		}
		if !more {
			return inputErr
		}
	}
}

// nextChunk waits for an input, and returns it with those that follow it closely.
func (p *producer) nextChunk(ctx context.Context, inputs <-chan input) (chunk []input, more bool, err error) {
	var linger <-chan time.Time
	for bytes := 0; bytes < maxChunkBytes && len(chunk) < maxChunkRecords; {
		select {
		case <-ctx.Done():
			return chunk, false, errors.New("interrupted before the end of the input")
		case <-linger:
			return chunk, true, nil
		case in, ok := <-inputs:
			if !ok {
				return chunk, false, nil
			}
			if in.err == nil {
				in.err = p.check(in.record)
			}
			if in.err != nil {
				return chunk, false, fmt.Errorf("line %d and the lines after it were not written: %w", in.line, in.err)
			}
			if linger == nil {
				linger = time.After(chunkLinger)
			}
			chunk, bytes = append(chunk, in), bytes+payloadBytes(in.record)
		}
	}
	return chunk, true, nil
}

func (p *producer) check(record *kgo.Record) error {
	if p.partitioner.keep && record.Partition >= p.partitionCount {
		return fmt.Errorf("topic %s has no partition %d; add partitions, or omit --keep partition", p.topic.name, record.Partition)
	}
	err := checkRecord(record, p.config)
	if err != nil && p.assumed {
		return fmt.Errorf("%w by default; to use its actual value, allow DescribeConfigs on the topic", err)
	}
	return err
}

// send writes a chunk and waits for its acknowledgements. The client retries for as long as a partition is below min
// ISR and does not report why, so send looks for that cause when it stalls.
func (p *producer) send(ctx context.Context, chunk []input) error {
	partitions, err := p.topic.partitions(ctx, p.partitioner.selected)
	if err != nil {
		return err
	}
	results := make(chan input, len(chunk))
	pending := map[int]int32{} // from line to partition
	for _, in := range chunk {
		in.record.Partition = p.partitioner.choose(in.record, partitions)
		if p.dryRun {
			in.record.Offset = unset
			p.acknowledge(in.record)
			continue
		}
		pending[in.line] = in.record.Partition
		p.client.Produce(ctx, in.record, func(record *kgo.Record, err error) { results <- input{in.line, record, err} })
	}
	deadline, cancel := p.topic.session.WithTimeout(ctx)
	defer cancel()
	stalled := time.NewTicker(stallInterval)
	defer stalled.Stop()
	var rejected *input
	for len(pending) > 0 {
		select {
		case result := <-results:
			stalled.Reset(stallInterval)
			delete(pending, result.line)
			if result.err == nil {
				p.acknowledge(result.record)
			} else if rejected == nil || result.line < rejected.line {
				rejected = &result
			}
		case <-stalled.C:
			if cause := p.topic.cluster.CheckLogin(deadline); cause != nil {
				return p.unacknowledged(pending, cause)
			}
			if current, err := p.topic.partitions(deadline, unset); err == nil {
				partitions = current
			}
			if cause := belowMinISR(pending, partitions, p.config.MinInsyncReplicas); cause != nil && len(results) == 0 {
				return p.unacknowledged(pending, cause)
			}
		case <-deadline.Done():
			return p.unacknowledged(pending, timeoutCause(pending, partitions))
		}
	}
	if rejected != nil && errors.Is(rejected.err, kerr.PolicyViolation) { // The client drops the broker's explanation.
		return fmt.Errorf("line %d was not written: %s: the topic is read-only because a Mirror copies it; produce to the source, or promote the topic",
			rejected.line, kerr.PolicyViolation.Message)
	} else if rejected != nil {
		return fmt.Errorf("line %d was not written: %w", rejected.line, rejected.err)
	}
	return nil
}

func (p *producer) acknowledge(record *kgo.Record) {
	w := p.written[record.Partition]
	if w.Records == 0 {
		w = Written{Partition: record.Partition, FirstOffset: record.Offset}
	}
	w.Records, w.LastOffset = w.Records+1, record.Offset
	p.written[record.Partition] = w
}

func (p *producer) summary() Produced {
	summary := Produced{Topic: p.topic.name, DryRun: p.dryRun, Partitions: []Written{}}
	for _, partition := range slices.Sorted(maps.Keys(p.written)) {
		summary.Records += p.written[partition].Records
		summary.Partitions = append(summary.Partitions, p.written[partition])
	}
	return summary
}

func (p *producer) unacknowledged(pending map[int]int32, cause error) error {
	first := slices.Min(slices.Collect(maps.Keys(pending)))
	return fmt.Errorf("no acknowledgement for %s, starting at line %d: %w\n%s", session.Count(len(pending), "record"), first, cause, p.topic.statusHint())
}

// belowMinISR returns an error if a pending record is for a partition that has a leader but rejects acks=all.
func belowMinISR(pending map[int]int32, partitions kadm.PartitionDetails, minISR int32) error {
	for _, id := range slices.Sorted(maps.Values(pending)) {
		p := partitions[id]
		if required := min(int(minISR), len(p.Replicas)); p.Leader >= 0 && len(p.ISR) < required {
			out := slices.DeleteFunc(slices.Clone(p.Replicas), func(replica int32) bool { return slices.Contains(p.ISR, replica) })
			slices.Sort(out)
			return fmt.Errorf("partition %s-%d has %s and needs %d (min.insync.replicas); brokers out of sync: %s",
				p.Topic, id, session.Count(len(p.ISR), "in-sync replica"), required, session.IDs(out))
		}
	}
	return nil
}

func timeoutCause(pending map[int]int32, partitions kadm.PartitionDetails) error {
	for _, id := range slices.Sorted(maps.Values(pending)) {
		if p := partitions[id]; p.Leader < 0 {
			return fmt.Errorf("partition %s-%d has no leader", p.Topic, id)
		}
	}
	return fmt.Errorf("the leader did not accept them in time: %w", context.DeadlineExceeded)
}

// checkRecord finds a record that the leader would reject, so that no later line is sent with it.
func checkRecord(record *kgo.Record, config topicconfig.Values) error {
	if size := payloadBytes(record) + minBatchOverhead; size > int(config.MaxMessageBytes) {
		return fmt.Errorf("the record needs at least %d bytes, and the topic's max.message.bytes is %d", size, config.MaxMessageBytes)
	}
	if config.Compact && record.Key == nil {
		return errors.New("the topic is compacted, so every record needs a key; pass --key or --key-separator")
	}
	return nil
}

func payloadBytes(record *kgo.Record) int {
	size := len(record.Key) + len(record.Value)
	for _, header := range record.Headers {
		size += len(header.Key) + len(header.Value)
	}
	return size
}
