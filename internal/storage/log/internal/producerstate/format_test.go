package producerstate

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// busyProducers have written 5 batches each, in the order of their ids and with falling timestamps.
func busyProducers(count int64) *State {
	p := New(nil, "", nil, nil)
	for id := range count {
		s := newProducer(batch.Header{ProducerID: id})
		for i := range int64(KeptBatches) {
			s.add(batch.Header{ProducerID: id, BaseSequence: int32(i), BaseOffset: ident.Offset(id*KeptBatches + i), MaxTimestamp: 100 - i})
		}
		p.insert(s)
	}
	return p
}

// batchCounts returns the number of batches in a snapshot for each producer id below count.
func batchCounts(t *testing.T, snapshot []byte, count int) []int {
	t.Helper()
	p, counts := New(nil, "", nil, nil), make([]int, count)
	if err := p.decode(snapshot); err != nil {
		t.Fatal(err)
	}
	for id, s := range p.byID {
		counts[id] = s.n
	}
	return counts
}

func TestReadersOfOneEntryForEachProducerGetTheLastBatch(t *testing.T) {
	entries := slices.Collect(slices.Chunk(producerEntry(busyProducers(1).Encode()[headerBytes:]), entryBytes))
	first, last := entries[0], entries[len(entries)-1]
	if !bytes.Equal(first, last) || last.lastSequence() != KeptBatches-1 {
		t.Errorf("the run begins with %x and ends with %x", first, last)
	}
	for _, e := range entries {
		if e.timestamp() > last.timestamp() {
			t.Errorf("in Kafka, sequence %d would expire after the last batch", e.lastSequence())
		}
	}
}

func TestSnapshotKeepsATransactionsLastOffsetWithinTheRun(t *testing.T) {
	p, loaded := busyProducers(1), New(nil, "", nil, nil)
	p.byID[0].txnFirst, p.byID[0].txnLast = 1, 2
	snapshot := p.Encode()
	if first, last := snapshot[headerBytes:][:entryBytes], snapshot[len(snapshot)-entryBytes:]; !bytes.Equal(first, last) {
		t.Errorf("the run begins with %x and ends with %x", first, last)
	}
	if err := loaded.decode(snapshot); err != nil {
		t.Fatal(err)
	}
	if s := loaded.byID[0]; s.txnLast != 2 || s.n != KeptBatches {
		t.Errorf("got the last offset %d and %d batches, want 2 and %d", s.txnLast, s.n, KeptBatches)
	}
}

func TestSnapshotHasTheEarlierBatchesOfTheLatestProducers(t *testing.T) {
	want := append([]int{1, 1}, slices.Repeat([]int{KeptBatches}, maxProducerHistories)...)
	if got := batchCounts(t, busyProducers(int64(len(want))).Encode(), len(want)); !slices.Equal(got, want) {
		t.Errorf("got the batch counts %v", got)
	}
}

func TestEarlierBatchesNeverDisplaceAnOpenTransaction(t *testing.T) {
	p := busyProducers(4)
	p.byID[0].txnFirst, p.byID[0].txnLast = 0, KeptBatches-1
	for entries, want := range map[int][]int{1: {1, 0, 0, 0}, 6: {1, 1, 1, 1}, 7: {1, 0, 0, 5}, 14: {1, 1, 5, 5}, 24: {5, 5, 5, 5}} {
		limit := headerBytes + entries*entryBytes
		snapshot := TrimSnapshot(p.Encode(), limit)
		if got := batchCounts(t, snapshot, 4); !slices.Equal(got, want) || len(snapshot) > limit {
			t.Errorf("with room for %d entries, got the batch counts %v in %d bytes, want %v", entries, got, len(snapshot), want)
		}
	}
}

func FuzzProducerSnapshot(f *testing.F) {
	p := New(nil, "", nil, nil)
	h := batch.Header{ProducerID: 5, ProducerEpoch: 2, BaseSequence: 10, LastOffsetDelta: 2, MaxTimestamp: 1010}
	_, _, _ = p.Update(h, nil)
	f.Add(p.Encode())
	f.Add(busyProducers(2).Encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) >= headerBytes { // a right checksum leads deeper
			binary.BigEndian.PutUint32(data[2:], crc32.Checksum(data[6:], castagnoli))
		}
		p := New(vfs.NewMem(), "/", nil, nil)
		if p.decode(data) != nil {
			return
		}
		again := New(vfs.NewMem(), "/", nil, nil)
		if err := again.decode(p.Encode()); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(p.Encode(), again.Encode()); diff != "" {
			t.Fatal(diff)
		}
	})
}
