package txn

import (
	"fmt"
	"unique"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/journal"
)

// previousTag is the tagged field that holds entry.previous as an int64 and an int16. Kafka keeps that epoch only in memory, so
// it fences a producer whose retry spans a failover.
const previousTag = journal.OwnerTag + 1

func encodeKey(id string) []byte { return (&kmsg.TxnMetadataKey{TransactionalID: id}).AppendTo(nil) }

// barrierKey belongs to no entry, because the empty id is invalid. Kafka's coordinator ignores its tombstone too.
var barrierKey = encodeKey("")

func encodeValue(e *entry, level Version) []byte {
	v := kmsg.NewTxnMetadataValue()
	v.ProducerID, v.ProducerEpoch, v.TimeoutMillis, v.State = e.producer.ID, e.producer.Epoch, e.timeoutMillis, e.state
	v.LastUpdateTimestamp, v.StartTimestamp = e.updateMillis, e.startMillis
	if e.state != empty {
		v.Topics = encodeTopics(e.partitions())
	}
	// A client can learn of level TV2 before this broker does.
	if level == TV0 && e.version == TV0 {
		return v.AppendTo(nil)
	}
	v.Version, v.ClientTransactionVersion = 1, int16(e.version)
	if e.previous.ID != e.producer.ID {
		v.PreviousProducerID = e.previous.ID
	}
	if e.open != nil {
		v.NextProducerID = e.open.nextID
	}
	v.UnknownTags.Set(journal.OwnerTag, []byte(e.owner.Value()))
	v.UnknownTags.Set(previousTag, kbin.AppendInt16(kbin.AppendInt64(nil, e.previous.ID), e.previous.Epoch))
	return v.AppendTo(nil)
}

// encodeTopics groups a sorted list. The result is never nil, which Kafka accepts only in the state Empty.
func encodeTopics(partitions []Partition) []kmsg.TxnMetadataValueTopic {
	topics := []kmsg.TxnMetadataValueTopic{}
	for topic, indexes := range ByTopic(partitions) {
		topics = append(topics, kmsg.TxnMetadataValueTopic{Topic: topic, Partitions: indexes})
	}
	return topics
}

func decodeValue(value []byte) (*entry, error) {
	var v kmsg.TxnMetadataValue
	switch err := v.ReadFrom(value); {
	case v.Version < 0 || v.Version > 1:
		return nil, fmt.Errorf("unsupported version %d", v.Version)
	case err != nil:
		return nil, err
	case v.State < empty || v.State > completeAbort || v.ProducerID < 0 || v.ProducerEpoch < 0:
		return nil, fmt.Errorf("invalid state %d of producer %d in epoch %d", v.State, v.ProducerID, v.ProducerEpoch)
	}
	e := &entry{
		producer: Producer{ID: v.ProducerID, Epoch: v.ProducerEpoch}, previous: impliedPrevious(&v), owner: unique.Make(""),
		updateMillis: v.LastUpdateTimestamp, startMillis: v.StartTimestamp, timeoutMillis: v.TimeoutMillis,
		version: Version(v.ClientTransactionVersion), state: v.State,
	}
	if e.state == ongoing || e.ending() {
		var partitions []Partition
		for _, topic := range v.Topics {
			for _, index := range topic.Partitions {
				partitions = append(partitions, Partition{Topic: topic.Topic, Index: index})
			}
		}
		e.open = &transaction{partitions: sorted(partitions), nextID: v.NextProducerID}
	}
	var err error
	v.UnknownTags.Each(func(tag uint32, field []byte) {
		switch tag {
		case journal.OwnerTag:
			e.owner = unique.Make(string(field))
		case previousTag:
			r := kbin.Reader{Src: field}
			e.previous = Producer{ID: r.Int64(), Epoch: r.Int16()}
			err = r.Complete()
		}
	})
	return e, err
}

// impliedPrevious returns the identity that ended a TV2 transaction, for a record that Kafka wrote.
func impliedPrevious(v *kmsg.TxnMetadataValue) Producer {
	switch {
	case Version(v.ClientTransactionVersion) != TV2 || v.State == empty || v.State == ongoing:
	case v.ProducerEpoch > 0:
		return Producer{ID: v.ProducerID, Epoch: v.ProducerEpoch - 1}
	case v.PreviousProducerID >= 0: // Kafka 4.2 defines this field but never writes it.
		return Producer{ID: v.PreviousProducerID, Epoch: markerOnlyEpoch - 1}
	}
	return NoProducer
}
