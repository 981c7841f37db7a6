// Package rawlog reads the metadata log and its snapshots without any of the product's code, so that a test shares no
// decoder with what it checks.
package rawlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Batch is a record batch of magic 2. Its checksum is not verified.
type Batch struct {
	// Base is its first offset, and Next follows its last.
	Base, Next  int64
	LeaderEpoch int32
	Raw         []byte
}

// Split returns the complete batches at the start of data, and the bytes that follow them.
func Split(data []byte) (batches []Batch, rest []byte) {
	const lengthAt, epochAt, lastDeltaAt, headerBytes = 8, 12, 23, 61
	field := func(at int) int32 { return int32(binary.BigEndian.Uint32(data[at:])) }
	for len(data) >= headerBytes {
		size := epochAt + int(field(lengthAt))
		if size < headerBytes || size > len(data) {
			break
		}
		base := int64(binary.BigEndian.Uint64(data))
		batches = append(batches, Batch{base, base + int64(field(lastDeltaAt)) + 1, field(epochAt), data[:size]})
		data = data[size:]
	}
	return batches, data
}

// ReadDir returns the batches of a log directory from the one that contains an offset, and fails on a gap. The node may
// be running, so the first segments may disappear and the last one may end within a batch.
func ReadDir(dir string, from int64) (log []Batch, _ error) {
	names, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		data, err := os.ReadFile(name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		batches, rest := Split(data)
		if len(rest) > 0 && i < len(names)-1 {
			return nil, fmt.Errorf("%s is sealed, but ends with %d bytes that are not a batch", name, len(rest))
		}
		for _, b := range batches {
			if len(log) > 0 && b.Base != log[len(log)-1].Next {
				return nil, fmt.Errorf("%s: a batch starts at offset %d, want %d", name, b.Base, log[len(log)-1].Next)
			}
			if b.Next > from {
				log = append(log, b)
			}
		}
	}
	return log, nil
}

// Record is a metadata record.
type Record struct {
	Offset int64
	// Appended is the time on the leader's clock.
	Appended time.Time
	// Value is a Topic, RemoveTopic, TopicConfig, Partition, PartitionChange or Fence.
	Value any
}

// Records decodes the batch. It skips control records, and the types that no test needs.
func (b Batch) Records() (records []Record, _ error) {
	const compressed, control = 7, 0x20
	var batch kmsg.RecordBatch
	if err := batch.ReadFrom(b.Raw); err != nil || batch.Attributes&control != 0 {
		return nil, err
	}
	if batch.Attributes&compressed != 0 {
		return nil, errors.New("compressed metadata")
	}
	rest := batch.Records
	for i := range int64(batch.NumRecords) {
		length, n := kbin.Varint(rest)
		if n <= 0 || length < 0 || int(length) > len(rest)-n {
			return nil, errors.New("a record runs over its batch")
		}
		var r kmsg.Record
		if err := r.ReadFrom(rest[:n+int(length)]); err != nil {
			return nil, err
		}
		rest = rest[n+int(length):]
		value, err := decode(r.Value)
		if err != nil {
			return nil, err
		}
		if value != nil {
			appended := time.UnixMilli(batch.FirstTimestamp + r.TimestampDelta64)
			records = append(records, Record{b.Base + i, appended, value})
		}
	}
	return records, nil
}
