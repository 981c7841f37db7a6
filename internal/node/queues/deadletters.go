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

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/share"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

const (
	// maxCouriers is how many batches of dead letters a broker has in memory.
	maxCouriers = 4
	// lettersPerBatch is halved while a batch is unfit.
	lettersPerBatch = 256
	// produceOverheadBytes exceeds what a Produce request adds to its batch.
	produceOverheadBytes = 1 << 10
)

// unfit is a failure that the size or content of a batch of dead letters causes, and that a retry would repeat. The
// batch is split until it has 1 letter, which is then stored without its copy, and so fits share.MinLetterBytes. Every other
// failure is waited out.
type unfit struct{ error }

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

		sent, err := p.send(letters, logStart, nil)
		_, isUnfit := errors.AsType[unfit](err)
		if isUnfit && len(letters) == 1 {
			sent, err = p.send(letters, logStart, err)
		}
		switch {
		case err == nil:
			p.change(func(core *share.Partition) {
				core.Archive(sent)
				p.health.letters = failure{}
			})
			limit = min(2*limit, lettersPerBatch)
		case (isUnfit || errors.Is(err, compression.ErrBusy)) && len(letters) > 1:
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

// send stores the dead letters of some leading letters, and returns those. Without a dead-letter topic, it returns none.
// omitted, if set, is the reason to copy no record.
func (p *partition) send(letters []share.Letter, logStart ident.Offset, omitted error) ([]share.Letter, error) {
	config := p.queue.config()
	if config.DeadLetterTopic == "" {
		return nil, nil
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
	if config.CopyRecord && omitted != nil {
		copied.omitted = omitted
	} else if config.CopyRecord {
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
	if copied.omitted != nil {
		p.omittedCopies.Inc()
	}
	if letters[0].Offset < logStart && config.CopyRecord {
		p.expired.Add(float64(len(letters)))
	}
	return letters, nil
}

// destination is a partition of a dead-letter topic.
type destination struct {
	topic     string
	id        ident.TopicPartition
	leader    ident.NodeID
	maxBytes  int
	compacted bool
}

func (p *partition) destination(name string) (destination, error) {
	image := p.o.Replicas.Image()
	topic, exists := image.Topic(name)
	if !exists {
		return destination{}, fmt.Errorf("the dead-letter topic %s does not exist; create it with %s=true",
			name, topicconfig.DeadLetterQueueEnable)
	}
	values, _ := suspension.Values(p.o.TopicDefaults, topicconfig.In(image, name)) // an invalid value yields its default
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
	return destination{
		topic: name, id: ident.TopicPartition{Topic: topic.ID, Index: index}, leader: state.Leader,
		maxBytes: max(int(values.MaxMessageBytes), share.MinLetterBytes), compacted: values.Compact,
	}, nil
}

// encode compresses the batch if its records were, so that a dead letter is larger than its record only by its headers.
func (p *partition) encode(letters []share.Letter, copied copies, to destination) (encoded []byte, err error) {
	now, origin := p.o.Clock.WallMillis(), share.Origin{Group: p.queue.group, Topic: p.topic, Partition: p.id.Index, TopicID: p.id.Topic}
	builder := batch.NewBuilder(0, ident.UnknownEpoch, now)
	for _, l := range letters {
		record := copied.records[l.Offset]
		if to.compacted && record.Key == nil {
			record.Key = origin.Key(l)
		}
		if to.compacted && record.Value == nil {
			record.Value = []byte{} // Compaction would delete a tombstone.
		}
		headers := append(record.Headers, origin.Headers(l)...)
		if copied.omitted != nil {
			reason := shorten(copied.omitted.Error(), nodeapi.MaxQueueMessageBytes)
			headers = append(headers, batch.RecordHeader{Key: share.CopyOmittedHeader, Value: []byte(reason)})
		}
		builder.AppendAt(now, record.Key, record.Value, headers...)
	}
	if encoded = builder.Build(); copied.codec != batch.None {
		encoded, err = (&batch.Rewriter{Job: p.o.Replicas.DecompressionJob(p.ctx)}).Compress(encoded, copied.codec)
	}
	// A broker closes the connection after a larger request, which would look like an outage.
	requestBytes := int(min(wire.DefaultMaxRequestBytes, p.o.Memory.Peers.Bodies.Largest())) - produceOverheadBytes
	switch {
	case errors.Is(err, compression.ErrBusy):
		return nil, err
	case err != nil:
		return nil, unfit{err}
	case len(encoded) > to.maxBytes:
		return nil, unfit{fmt.Errorf("%w; raise its max.message.bytes to %d", batch.ErrTooLarge, len(encoded))}
	case len(encoded) > requestBytes:
		return nil, unfit{fmt.Errorf("%w for a request between brokers; raise their memory limit", batch.ErrTooLarge)}
	}
	return encoded, nil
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
	code := kerr.ErrorForCode(result.ErrorCode)
	if err = code; code != nil && result.ErrorMessage != nil {
		err = fmt.Errorf("%w (%s)", code, *result.ErrorMessage)
	}
	if slices.Contains(contentErrors, code) {
		return unfit{err}
	}
	return err
}

// contentErrors reject a batch for what it contains: its size after the topic's own compression, its size compared with a
// segment, or a record above max.decompressed.message.bytes.
var contentErrors = []error{kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord}
