package share

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

// A leader loads and stores a State with Kafka's ReadShareGroupState and WriteShareGroupState, which it sends to the
// group's coordinator. The state epoch of those messages is State.Version.

// writerEpochTag is the tagged field of a read's result that has State.LeaderEpoch. Kafka numbers its own from 0.
const writerEpochTag = 10_000

type (
	// WriteEntry is a partition of a WriteShareGroupState request.
	WriteEntry = kmsg.WriteShareGroupStateRequestTopicPartition
	// ReadResult is a partition of a ReadShareGroupState response.
	ReadResult = kmsg.ReadShareGroupStateResponseTopicPartition
)

// WriteEntry returns the request that stores s.
func (s State) WriteEntry(index int32) WriteEntry {
	entry := WriteEntry{
		Partition: index, StateEpoch: s.Version, LeaderEpoch: int32(s.LeaderEpoch), StartOffset: int64(s.Start),
	}
	for _, r := range s.Ranges {
		entry.StateBatches = append(entry.StateBatches, kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch{
			FirstOffset: int64(r.First), LastOffset: int64(r.Last),
			DeliveryState: int8(r.Status), DeliveryCount: r.Deliveries,
		})
	}
	return entry
}

// Written reverses State.WriteEntry.
func Written(entry WriteEntry) (State, error) {
	s := State{
		Version: entry.StateEpoch, LeaderEpoch: ident.Epoch(entry.LeaderEpoch), Start: ident.Offset(entry.StartOffset),
		Ranges: make([]Range, len(entry.StateBatches)),
	}
	for i, b := range entry.StateBatches {
		s.Ranges[i] = Range{
			ident.Offset(b.FirstOffset), ident.Offset(b.LastOffset), Status(b.DeliveryState), b.DeliveryCount,
		}
	}
	return s, s.Validate()
}

// ReadResult returns the response that reports s.
func (s State) ReadResult(index int32) ReadResult {
	result := ReadResult{Partition: index, StateEpoch: s.Version, StartOffset: int64(s.Start)}
	result.UnknownTags.Set(writerEpochTag, binary.BigEndian.AppendUint32(nil, uint32(s.LeaderEpoch)))
	for _, b := range s.WriteEntry(index).StateBatches {
		result.StateBatches = append(result.StateBatches, kmsg.ReadShareGroupStateResponseTopicPartitionStateBatch(b))
	}
	return result
}

// Read reverses State.ReadResult.
func Read(result ReadResult) (State, error) {
	entry := WriteEntry{StateEpoch: result.StateEpoch, LeaderEpoch: -1, StartOffset: result.StartOffset}
	result.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == writerEpochTag && len(value) == 4 {
			entry.LeaderEpoch = int32(binary.BigEndian.Uint32(value))
		}
	})
	for _, b := range result.StateBatches {
		entry.StateBatches = append(entry.StateBatches, kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch(b))
	}
	return Written(entry)
}
