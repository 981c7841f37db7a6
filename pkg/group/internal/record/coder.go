package record

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/highwater-io/highwater/pkg/ident"
)

// A Value is the value of a consumer or share group record. All are at version 0 and use the flexible encoding (KIP-482).
type Value interface {
	appendTo([]byte) []byte
	readFrom(*kbin.Reader)
}

// Encode returns the bytes of a value.
func Encode(v Value) []byte { return v.appendTo(kbin.AppendInt16(nil, 0)) }

// Decode reads what Encode writes. v does not alias b afterwards.
func Decode(b []byte, v Value) error {
	r := &kbin.Reader{Src: b}
	if version := r.Int16(); version != 0 {
		return fmt.Errorf("unsupported value version %d", version)
	}
	v.readFrom(r)
	return r.Complete()
}

func appendNoTags(b []byte) []byte { return append(b, 0) }

// appendTag ends a struct with tagged field 0.
func appendTag(b, value []byte) []byte { return appendTagged(b, 0, value) }

func appendTagged(b []byte, tag uint32, value []byte) []byte {
	return append(kbin.AppendUvarint(kbin.AppendUvarint(append(b, 1), tag), uint32(len(value))), value...)
}

// readTags ends a struct. It passes tagged field 0 to first, which may be nil, and skips all others.
func readTags(r *kbin.Reader, first func(*kbin.Reader)) { readTagged(r, 0, first) }

func readTagged(r *kbin.Reader, tag uint32, read func(*kbin.Reader)) {
	for n := r.Uvarint(); n > 0 && r.Ok(); n-- {
		number := r.Uvarint()
		field := kbin.Reader{Src: r.Span(int(r.Uvarint()))}
		if number != tag || read == nil {
			continue
		}
		read(&field)
		if !field.Ok() {
			r.Span(-1) // fails the outer reader
		}
	}
}

func appendArray[T any](b []byte, list []T, element func([]byte, T) []byte) []byte {
	b = kbin.AppendCompactArrayLen(b, len(list))
	for _, e := range list {
		b = element(b, e)
	}
	return b
}

func readArray[T any](r *kbin.Reader, element func(*kbin.Reader) T) []T {
	var list []T
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		list = append(list, element(r))
	}
	return list
}

// TopicPartitions is the form that a list of partitions has in records and requests.
type TopicPartitions struct {
	Topic      ident.UUID
	Partitions []int32
}

// ByTopic groups a sorted list of partitions.
func ByTopic(sorted []ident.TopicPartition) []TopicPartitions {
	var topics []TopicPartitions
	for _, p := range sorted {
		if len(topics) == 0 || topics[len(topics)-1].Topic != p.Topic {
			topics = append(topics, TopicPartitions{Topic: p.Topic})
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, p.Index)
	}
	return topics
}

func appendPartitions(b []byte, sorted []ident.TopicPartition) []byte {
	return appendArray(b, ByTopic(sorted), func(b []byte, t TopicPartitions) []byte {
		return appendNoTags(appendArray(kbin.AppendUuid(b, t.Topic), t.Partitions, kbin.AppendInt32))
	})
}

func readPartitions(r *kbin.Reader) []ident.TopicPartition {
	var list []ident.TopicPartition
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		topic := r.Uuid()
		for _, index := range readArray(r, (*kbin.Reader).Int32) {
			list = append(list, ident.TopicPartition{Topic: topic, Index: index})
		}
		readTags(r, nil)
	}
	slices.SortFunc(list, ident.TopicPartition.Compare)
	return slices.Clone(list) // without spare capacity
}

// appendHeld is appendPartitions with an epoch for each partition, in a tagged field of its topic. Without epochs, the
// field is null: Kafka 4.4 logs an error if it is absent.
func appendHeld(b []byte, sorted []ident.TopicPartition, epochs []int32) []byte {
	return appendArray(b, ByTopic(sorted), func(b []byte, t TopicPartitions) []byte {
		field := kbin.AppendCompactNullableArrayLen(nil, 0, true)
		if n := len(t.Partitions); epochs != nil {
			field, epochs = appendArray(nil, epochs[:n], kbin.AppendInt32), epochs[n:]
		}
		return appendTag(appendArray(kbin.AppendUuid(b, t.Topic), t.Partitions, kbin.AppendInt32), field)
	})
}

// readHeld returns the partitions sorted and without spare capacity. epochs is nil unless every partition has one.
func readHeld(r *kbin.Reader) (sorted []ident.TopicPartition, epochs []int32) {
	type held struct {
		ident.TopicPartition
		epoch int32
	}
	var list []held
	dated := true
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		topic, indexes := r.Uuid(), readArray(r, (*kbin.Reader).Int32)
		var field []int32
		readTags(r, func(r *kbin.Reader) { field = readArray(r, (*kbin.Reader).Int32) })
		if len(field) != len(indexes) {
			dated, field = false, make([]int32, len(indexes))
		}
		for i, index := range indexes {
			list = append(list, held{ident.TopicPartition{Topic: topic, Index: index}, field[i]})
		}
	}
	if len(list) == 0 {
		return nil, nil
	}
	slices.SortStableFunc(list, func(a, b held) int { return a.Compare(b.TopicPartition) })
	sorted, epochs = make([]ident.TopicPartition, len(list)), make([]int32, len(list))
	for i, h := range list {
		sorted[i], epochs[i] = h.TopicPartition, h.epoch
	}
	if !dated {
		epochs = nil
	}
	return sorted, epochs
}
