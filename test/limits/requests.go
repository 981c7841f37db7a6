package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
)

func frame(request kmsg.Request) []byte {
	return kmsg.NewRequestFormatter().AppendRequest(nil, request, 1)
}

// produce writes each batch to the load topic's only partition.
func produce(batches ...[]byte) *kmsg.ProduceRequest {
	topic := kmsg.ProduceRequestTopic{Topic: loadTopic}
	for _, records := range batches {
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Records: records})
	}
	return &kmsg.ProduceRequest{Version: 8, Acks: 1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{topic}}
}

// emptyTopics encodes a Produce request of about the given size in which every topic has no name and no partitions.
func emptyTopics(mebibytes int) (parts [][]byte) {
	const topicBytes = 6 // two zero lengths
	const perPart = 1 << 20 / topicBytes
	head := frame(&kmsg.ProduceRequest{Version: 8, Acks: 1})
	binary.BigEndian.PutUint32(head, uint32(len(head)-4+mebibytes*perPart*topicBytes))
	binary.BigEndian.PutUint32(head[len(head)-4:], uint32(mebibytes*perPart))
	return append([][]byte{head}, slices.Repeat([][]byte{make([]byte, perPart*topicBytes)}, mebibytes)...)
}

// inflatingBatch returns a small zstd batch of records with 1 MiB of zeros each, and the timestamp of the last.
func inflatingBatch(mebibytes int) (encoded []byte, lastTimestamp int64, err error) {
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		return nil, 0, err
	}
	var compressed bytes.Buffer
	encoder.Reset(&compressed)
	var fields []byte
	value := make([]byte, 1<<20)
	for i := range mebibytes {
		// kmsg encodes the length as given: 0, in one byte.
		fields = (&kmsg.Record{OffsetDelta: int32(i), TimestampDelta64: int64(i), Value: value}).AppendTo(fields[:0])
		record := net.Buffers{binary.AppendVarint(nil, int64(len(fields)-1)), fields[1:]}
		if _, err := record.WriteTo(encoder); err != nil {
			return nil, 0, err
		}
	}
	if err := encoder.Close(); err != nil {
		return nil, 0, err
	}
	const beforeLength = 12 // the base offset and the length itself
	first := time.Now().UnixMilli()
	b := kmsg.RecordBatch{
		Length: int32(batch.HeaderSize - beforeLength + compressed.Len()), Magic: 2, Attributes: int16(batch.Zstd),
		LastOffsetDelta: int32(mebibytes - 1), NumRecords: int32(mebibytes), Records: compressed.Bytes(),
		FirstTimestamp: first, MaxTimestamp: first + int64(mebibytes-1), ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
	}
	b.CRC = int32(batch.UpdateCRC(0, b.AppendTo(nil)[batch.CRCStart:]))
	return b.AppendTo(nil), b.MaxTimestamp, nil
}

// validateTopics is a CreateTopics request that creates nothing.
func validateTopics(count int) *kmsg.CreateTopicsRequest {
	request := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 30_000, ValidateOnly: true}
	for i := range count {
		request.Topics = append(request.Topics, kmsg.CreateTopicsRequestTopic{Topic: fmt.Sprint("new-", i), NumPartitions: 1, ReplicationFactor: 1})
	}
	return request
}

func describeConfigs(repeats int) *kmsg.DescribeConfigsRequest {
	resource := []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: loadTopic}}
	return &kmsg.DescribeConfigsRequest{Version: 4, IncludeSynonyms: true, IncludeDocumentation: true, Resources: slices.Repeat(resource, repeats)}
}

// fetch opens a session for count partitions from first on, and waits for more bytes than will ever arrive.
func fetch(topic string, first, count int) *kmsg.FetchRequest {
	partitions := make([]kmsg.FetchRequestTopicPartition, count)
	for i := range partitions {
		partitions[i] = kmsg.FetchRequestTopicPartition{Partition: int32(first + i), CurrentLeaderEpoch: -1, PartitionMaxBytes: 1 << 20}
	}
	return &kmsg.FetchRequest{
		Version: 11, ReplicaID: -1, MaxWaitMillis: 3_600_000, MinBytes: 50 << 20, MaxBytes: 50 << 20,
		Topics: []kmsg.FetchRequestTopic{{Topic: topic, Partitions: partitions}},
	}
}

func listOffsets(timestamp int64) *kmsg.ListOffsetsRequest {
	return &kmsg.ListOffsetsRequest{Version: 3, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: loadTopic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: timestamp}}},
	}}
}
