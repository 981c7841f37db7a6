package rawlog

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
)

// The API keys of Kafka's metadata records (metadata/src/main/resources/common/metadata in its source).
const (
	typeRegisterBroker     = 0
	typeTopic              = 2
	typePartition          = 3
	typeConfig             = 4
	typePartitionChange    = 5
	typeFenceBroker        = 7
	typeRemoveTopic        = 9
	typeRegistrationChange = 17
)

const frameVersion, resourceTopic = 1, 2

// Topic is a TopicRecord.
type Topic struct {
	Name string
	ID   [16]byte
}

// RemoveTopic is a RemoveTopicRecord.
type RemoveTopic struct{ ID [16]byte }

// TopicConfig is the ConfigRecord of a topic. A nil Value deletes the key.
type TopicConfig struct {
	Topic, Key string
	Value      *string
}

// Partition is a PartitionRecord.
type Partition struct {
	Topic [16]byte
	Index int32
	ISR   []int32
	Epoch int32
}

// PartitionChange is a PartitionChangeRecord, which raises the partition epoch by 1. ISR is nil if it is unchanged.
type PartitionChange struct {
	Topic [16]byte
	Index int32
	ISR   []int32
}

// Fence is any record that fences a broker, including a new registration.
type Fence struct{ Node int32 }

// decode returns nil for a record that has no type here.
func decode(value []byte) (any, error) {
	r := kbin.Reader{Src: value}
	if frame := r.Uvarint(); frame != frameVersion {
		return nil, fmt.Errorf("frame version %d", frame)
	}
	kind, version := r.Uvarint(), r.Uvarint()
	var found any
	switch kind {
	case typeTopic:
		found = Topic{r.CompactString(), r.Uuid()}
	case typeRemoveTopic:
		found = RemoveTopic{r.Uuid()}
	case typeConfig:
		resource := r.Int8()
		config := TopicConfig{r.CompactString(), r.CompactString(), r.CompactNullableString()}
		if resource == resourceTopic {
			found = config
		}
	case typePartition:
		p := Partition{Index: r.Int32(), Topic: r.Uuid()}
		ids(&r) // replicas
		p.ISR = ids(&r)
		ids(&r)   // removing
		ids(&r)   // adding
		r.Int32() // leader
		r.Int32() // leader epoch
		p.Epoch = r.Int32()
		found = p
	case typePartitionChange:
		p := PartitionChange{Index: r.Int32(), Topic: r.Uuid()}
		tags(&r, func(tag uint32, field *kbin.Reader) {
			if tag == 0 {
				p.ISR = ids(field)
			}
		})
		found = p
	case typeFenceBroker, typeRegisterBroker:
		found = Fence{r.Int32()}
	case typeRegistrationChange:
		f := Fence{r.Int32()}
		r.Int64() // broker epoch
		fenced := false
		tags(&r, func(tag uint32, field *kbin.Reader) {
			if tag == 0 {
				fenced = field.Int8() == 1
			}
		})
		if fenced {
			found = f
		}
	}
	if !r.Ok() {
		return nil, fmt.Errorf("record of type %d, version %d is cut off", kind, version)
	}
	return found, nil
}

// ids reads a compact array of node ids, nil when it is null.
func ids(r *kbin.Reader) []int32 {
	n := r.CompactArrayLen()
	if n < 0 || !r.Ok() {
		return nil
	}
	out := make([]int32, 0, n)
	for range n {
		out = append(out, r.Int32())
	}
	return out
}

// tags reads a record's tagged fields.
func tags(r *kbin.Reader, each func(tag uint32, field *kbin.Reader)) {
	for n := r.Uvarint(); n > 0 && r.Ok(); n-- {
		tag, size := r.Uvarint(), r.Uvarint()
		each(tag, &kbin.Reader{Src: r.Span(int(size))})
	}
}
