package queues

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/journal"
	"github.com/highwater-io/highwater/internal/share"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const (
	// maxCouriers is how many batches of dead letters a broker has in memory.
	maxCouriers = 4
	// lettersPerBatch is halved while a batch is too large.
	lettersPerBatch = 256
	// sourceBytes is how much of the log is read for one batch of dead letters, unless its first batch is larger.
	sourceBytes = 256 << 10
	// A batch of dead letters may take 1/memoryDivisor of the memory limit before compression.
	memoryDivisor = 256
)

// sendLetters runs while the partition has records that wait for their dead letters. It never gives up on one.
func (p *partition) sendLetters() {
	for limit := lettersPerBatch; p.ctx.Err() == nil; {
		p.mu.Lock()
		logStart, _, leads := p.bounds()
		if p.sending = leads && p.closed == nil && p.core.HasLetters(); !p.sending {
			p.mu.Unlock()
			return
		}
		letters := p.core.Letters(limit)
		p.mu.Unlock()

		sent, err := p.send(letters, logStart)
		switch {
		case err == nil:
			p.change(func(core *share.Partition) {
				core.Archive(sent)
				p.health.letters = failure{}
			})
			limit = min(2*limit, lettersPerBatch)
		case errors.Is(err, batch.ErrTooLarge) && len(letters) > 1:
			limit = len(letters) / 2
		default:
			p.mu.Lock()
			pause := p.health.letters.note(p.o.Clock.Now(), err)
			p.mu.Unlock()
			select {
			case <-p.ctx.Done():
			case <-time.After(pause):
			}
		}
	}
}

// send stores the dead letters of some leading letters, and returns those. Without a dead-letter topic, it drops all.
func (p *partition) send(letters []share.Letter, logStart ident.Offset) ([]share.Letter, error) {
	config := p.queue.config()
	if config.DeadLetterTopic == "" {
		return letters, nil
	}
	to, err := p.destination(config.DeadLetterTopic)
	if err != nil {
		return nil, err
	}
	if err := p.couriers.Acquire(p.ctx, 1); err != nil {
		return nil, err
	}
	defer p.couriers.Release(1)
	var copied copies
	if config.CopyRecord {
		if letters, copied, err = p.copyRecords(letters, logStart); err != nil {
			return nil, fmt.Errorf("the record cannot be copied: %w", err)
		}
	}
	encoded, err := p.encode(letters, copied, to)
	if err == nil {
		err = p.produce(to, encoded)
	}
	if err != nil {
		return nil, fmt.Errorf("partition %d of the dead-letter topic %s does not accept it: %w", to.id.Index, to.topic, err)
	}
	p.deadLetters.Add(float64(len(letters)))
	if letters[0].Offset < logStart && config.CopyRecord {
		p.expired.Add(float64(len(letters)))
	}
	return letters, nil
}

// destination is a partition of a dead-letter topic.
type destination struct {
	topic    string
	id       ident.TopicPartition
	leader   ident.NodeID
	maxBytes int
}

func (p *partition) destination(name string) (destination, error) {
	image := p.o.Replicas.Image()
	topic, exists := image.Topic(name)
	if !exists {
		return destination{}, fmt.Errorf("the dead-letter topic %s does not exist; create it with %s=true",
			name, topicconfig.DeadLetterQueueEnable)
	}
	values, _ := p.o.TopicDefaults.Values(topicconfig.In(image, name)) // an invalid value yields its default
	index := p.id.Index % int32(max(topic.NumPartitions(), 1))
	state, exists := topic.Partition(index)
	switch {
	case !values.DeadLetterQueue:
		return destination{}, fmt.Errorf("topic %s does not accept dead letters; set its %s to true",
			name, topicconfig.DeadLetterQueueEnable)
	case topic.ID == p.id.Topic:
		return destination{}, fmt.Errorf("the group consumes its own dead-letter topic %s; choose another", name)
	case !exists || state.Leader == ident.NoNode:
		return destination{}, fmt.Errorf("partition %d of the dead-letter topic %s has no leader", index, name)
	}
	return destination{name, ident.TopicPartition{Topic: topic.ID, Index: index}, state.Leader, int(values.MaxMessageBytes)}, nil
}

// copies has the records of some letters, apart from those that retention or compaction has deleted.
type copies struct {
	records map[ident.Offset]batch.Record
	codec   batch.Compression
}

// copyRecords reads the log once, and returns the leading letters that the read covers.
func (p *partition) copyRecords(letters []share.Letter, logStart ident.Offset) ([]share.Letter, copies, error) {
	below := func(end ident.Offset) []share.Letter {
		n, _ := slices.BinarySearchFunc(letters, end, func(l share.Letter, o ident.Offset) int { return int(l.Offset - o) })
		return letters[:n]
	}
	if deleted := below(logStart); len(deleted) > 0 {
		return deleted, copies{}, nil
	}
	source, next, err := p.replica.Read(nil, p.epoch, letters[0].Offset, sourceBytes)
	if err != nil {
		return nil, copies{}, err
	}
	if letters = below(next); len(letters) == 0 {
		return nil, copies{}, kerr.OffsetNotAvailable
	}
	copied, room := copies{records: map[ident.Offset]batch.Record{}}, int(p.o.Memory.Limit/memoryDivisor)
	rewriter := batch.Rewriter{Job: p.o.Replicas.DecompressionJob(p.ctx)}
	wanted := batch.Filter{Keep: func(r *batch.RecordView) bool { return len(below(r.Offset+1)) > len(below(r.Offset)) }}
	for len(source) > 0 {
		one, rest, h, err := batch.Next(source)
		if err != nil {
			return nil, copies{}, err
		}
		if source = rest; len(below(h.NextOffset())) == len(below(h.BaseOffset)) {
			continue
		}
		// The other records are streamed, so only the wanted ones are ever decompressed into memory.
		kept, err := rewriter.Rewrite(one, h, wanted)
		if err == nil && kept.Batch != nil {
			room, err = copied.add(kept.Batch, room)
		}
		if err != nil {
			return nil, copies{}, err
		}
	}
	return letters, copied, nil
}

// add decodes a batch, and returns the room that is left.
func (c *copies) add(kept []byte, room int) (int, error) {
	h, err := batch.ParseHeader(kept)
	if err != nil {
		return 0, err
	}
	plain, err := batch.Uncompressed(kept, h, max(room, 1))
	if err != nil {
		return 0, fmt.Errorf("%w; raise the memory limit, or turn off errors.deadletterqueue.copy.record.enable", err)
	}
	for record, err := range batch.Records(plain) {
		if err != nil {
			return 0, err
		}
		c.records[record.Offset] = record
	}
	c.codec = max(c.codec, h.Compression())
	return room - len(plain), nil
}

// encode compresses the batch if its records were, so that a dead letter is larger than its record only by its headers.
func (p *partition) encode(letters []share.Letter, copied copies, to destination) (encoded []byte, err error) {
	now, origin := p.o.Clock.WallMillis(), share.Origin{Group: p.queue.group, Topic: p.topic, Partition: p.id.Index}
	builder := batch.NewBuilder(0, ident.UnknownEpoch, now)
	for _, l := range letters {
		record := copied.records[l.Offset]
		builder.AppendAt(now, record.Key, record.Value, append(record.Headers, origin.Headers(l)...)...)
	}
	if encoded = builder.Build(); copied.codec != batch.None {
		encoded, err = (&batch.Rewriter{Job: p.o.Replicas.DecompressionJob(p.ctx)}).Compress(encoded, copied.codec)
	}
	if err == nil && len(encoded) > to.maxBytes {
		err = fmt.Errorf("%w; raise its max.message.bytes to %d", batch.ErrTooLarge, len(encoded))
	}
	return encoded, err
}

func (p *partition) produce(to destination, records []byte) error {
	request := kmsg.NewPtrProduceRequest()
	request.Acks, request.TimeoutMillis = -1, int32(journal.CommitTimeout.Milliseconds())
	request.Topics = []kmsg.ProduceRequestTopic{{
		Topic: to.topic, TopicID: to.id.Topic,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: to.id.Index, Records: records}},
	}}
	ctx, cancel := context.WithTimeout(p.ctx, requestTimeout)
	defer cancel()
	response, err := p.o.Send(ctx, to.leader, "dead-letters-"+strconv.Itoa(int(to.id.Topic[15])%maxCouriers), request)
	if err != nil {
		return err
	}
	topics := response.(*kmsg.ProduceResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		return errOmitted
	}
	result := topics[0].Partitions[0]
	switch err := kerr.ErrorForCode(result.ErrorCode); {
	case errors.Is(err, kerr.MessageTooLarge): // after the topic's own compression
		return fmt.Errorf("%w; raise its max.message.bytes", batch.ErrTooLarge)
	case err != nil && result.ErrorMessage != nil:
		return fmt.Errorf("%w (%s)", err, *result.ErrorMessage)
	default:
		return err
	}
}
