package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Layout of a record batch. The program does not use pkg/batch, which is under test.
const (
	batchLengthEnd   = 12
	batchCRCStart    = 17
	batchCRCEnd      = 21
	batchHeaderBytes = 61

	codecMask        = 0x07
	logAppendTimeBit = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20
	deleteHorizonBit = 0x40
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// batch is a record batch before encoding.
type batch struct {
	kmsg.RecordBatch
	records []kmsg.Record
}

// timestamp returns a fixed time in the hour before the run.
func (s *session) timestamp(offsetMillis int64) int64 {
	return s.names.base() + offsetMillis
}

// batch returns a valid batch of n random records that are 10 ms apart.
func (s *session) batch(n int, timestamp int64) batch {
	b := batch{RecordBatch: kmsg.RecordBatch{
		Magic: 2, PartitionLeaderEpoch: -1, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		FirstTimestamp: timestamp, MaxTimestamp: timestamp + int64(n-1)*10, LastOffsetDelta: int32(n - 1), NumRecords: int32(n),
	}}
	for i := range n {
		r := kmsg.Record{OffsetDelta: int32(i), TimestampDelta64: int64(i) * 10, Key: s.bytes(s.rand.IntN(8)), Value: s.bytes(20 + s.rand.IntN(20))}
		if s.rand.IntN(3) == 0 {
			r.Headers = []kmsg.Header{{Key: "h", Value: pick(s, nil, []byte{}, s.bytes(4))}}
		}
		b.records = append(b.records, r)
	}
	return b
}

// encode fills in the lengths and the checksum. It compresses the records if the attributes name a known codec, and keeps
// Records if the caller has set it.
func (b batch) encode() []byte {
	if b.Records == nil {
		for _, r := range b.records {
			r.Length = int32(len(r.AppendTo(nil)) - 1)
			b.Records = r.AppendTo(b.Records)
		}
		b.Records = compress(b.Attributes&codecMask, b.Records)
	}
	b.Length = int32(batchHeaderBytes - batchLengthEnd + len(b.Records))
	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[batchCRCStart:], crc32.Checksum(raw[batchCRCEnd:], castagnoli))
	return raw
}

var codecNames = []string{"none", "gzip", "snappy", "lz4", "zstd"}

var compressors = func() map[int16]kgo.Compressor {
	all := map[int16]kgo.Compressor{}
	for i, codec := range []kgo.CompressionCodec{kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		compressor, err := kgo.DefaultCompressor(codec)
		if err != nil {
			panic(err)
		}
		all[int16(i+1)] = compressor
	}
	return all
}()

func compress(codec int16, records []byte) []byte {
	if compressor, ok := compressors[codec]; ok {
		records, _ = compressor.Compress(new(bytes.Buffer), records)
	}
	return records
}

var decompressor = kgo.DefaultDecompressor()

// withoutLaterAborts drops the aborted transactions that begin after the last batch. Kafka lists them up to the end of the
// segment, and no client uses them.
func withoutLaterAborts(p kmsg.FetchResponseTopicPartition) kmsg.FetchResponseTopicPartition {
	last := int64(-1)
	for raw := p.RecordBatches; len(raw) > 0; {
		var b kmsg.RecordBatch
		if b.ReadFrom(raw) != nil {
			break
		}
		last, raw = b.FirstOffset+int64(b.LastOffsetDelta), raw[batchLengthEnd+b.Length:]
	}
	p.AbortedTransactions = slices.DeleteFunc(slices.Clone(p.AbortedTransactions), func(a kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
		return a.FirstOffset > last
	})
	return p
}

// batches normalizes the records of a Fetch response: each batch's header and uncompressed content. A partial batch at the end
// is dropped, as clients do.
func (n *normalizer) batches(raw []byte) *value {
	out := &value{}
	for len(raw) >= batchLengthEnd {
		size := batchLengthEnd + int(binary.BigEndian.Uint32(raw[batchLengthEnd-4:]))
		if size > len(raw) {
			break
		}
		out.children = append(out.children, child{fmt.Sprintf("[%d]", len(out.children)), n.batch(raw[:size])})
		raw = raw[size:]
	}
	return out
}

func (n *normalizer) batch(raw []byte) *value {
	var b kmsg.RecordBatch
	if b.ReadFrom(raw) != nil || uint32(b.CRC) != crc32.Checksum(raw[batchCRCEnd:], castagnoli) {
		return leaf("corrupt batch")
	}
	var err error
	if b.Records, err = decompressor.Decompress(b.Records, kgo.CompressionCodecType(b.Attributes&codecMask)); err != nil {
		return leaf("malformed compression")
	}
	b.Length, b.CRC = 0, 0 // they depend on the compressor and the producer id
	return n.fields(reflect.ValueOf(b))
}
