package queues

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// offered passes 2 files to a new partition, and returns that, the bytes of the response, and the error.
func offered(t *testing.T, first, second []byte) (*share.Partition, []byte, error) {
	p := share.NewPartition(share.State{}, 0, share.DefaultConfig)
	p.NextWrite()
	p.Stored()
	a := p.Acquire(0, share.Demand{Records: 1000, Window: 1000}, 0)
	included, err := offer(&a, logRead{below: 10, segments: []wire.Segment{
		{File: bytes.NewReader(first), Length: int64(len(first))}, {File: bytes.NewReader(second), Length: int64(len(second))},
	}}, noJob)
	sent, readErr := (&wire.Response{Segments: included}).AppendTo(nil)
	if readErr != nil {
		t.Fatal(readErr)
	}
	return p, sent, err
}

func noJob() *compression.Job { return nil }

func batchAt(offset ident.Offset, valueBytes int) []byte {
	return batch.NewBuilder(offset, 0, 0).Append(nil, make([]byte, valueBytes)).Build()
}

func TestResponseHasTheVisibleBatchesOfAllFiles(t *testing.T) {
	marker := batch.Marker{ProducerID: 1}.Batch(0)
	batch.SetBaseOffset(marker, 2)
	before, after, last := slices.Concat(batchAt(0, 9000), batchAt(1, 3980)), batchAt(5, 1), batchAt(6, 1)
	p, sent, err := offered(t, slices.Concat(before, marker, after), last)
	if err != nil || !bytes.Equal(sent, slices.Concat(before, after, last)) || p.Summary().Locked != 4 {
		t.Errorf("sent %d bytes with %+v: %v", len(sent), p.Summary(), err)
	}
}

func TestNoFlippedBitOfAHeaderFinishesARecord(t *testing.T) {
	var log []byte
	for offset := range ident.Offset(4) {
		log = append(log, batchAt(offset, 1)...)
	}
	size := len(log) / 4
	for start := 0; start < len(log); start += size {
		for bit := range 8 * batch.HeaderSize {
			corrupt := slices.Clone(log)
			corrupt[start+bit/8] ^= 1 << (bit % 8)
			if p, _, _ := offered(t, corrupt[:2*size], corrupt[2*size:]); p.HasWrites() {
				t.Fatalf("bit %d of batch %d: %+v", bit, start/size, p.NextWrite())
			}
		}
	}
}

func TestCorruptBatchIsNotDelivered(t *testing.T) {
	for _, valueBytes := range []int{1, pageBytes, 200_000} {
		intact, second := batchAt(0, valueBytes), batchAt(1, valueBytes)
		for _, position := range []int{batch.CRCStart, len(second) / 2, len(second) - 1} {
			corrupt := slices.Clone(second)
			corrupt[position] ^= 0x80
			p, sent, err := offered(t, slices.Concat(intact, corrupt), batchAt(2, 1))
			if !errors.Is(err, batch.ErrCRC) || !bytes.Equal(sent, intact) || p.End() != 1 {
				t.Errorf("byte %d of %d: sent %d bytes up to offset %d: %v", position, len(second), len(sent), p.End(), err)
			}
		}
	}
}
