package log

import (
	"bytes"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// stoppedByKafka restarts a log from snapshots that have one entry for each producer.
func stoppedByKafka(t *testing.T) func(*Log, *vfs.Mem, Config) *Log {
	return func(l *Log, m *vfs.Mem, cfg Config) *Log {
		mustClose(t, l)
		for _, at := range l.producers.snapshots {
			data, err := vfs.ReadFile(m, l.producers.path(at))
			if err != nil {
				t.Fatal(err)
			}
			single := make([]byte, producerSnapshotHeader)
			for run := range producerRuns(data) {
				single = append(single, run[:producerEntryBytes]...)
			}
			if err := vfs.WriteFile(m, l.producers.path(at), finishProducerSnapshot(single), true); err != nil {
				t.Fatal(err)
			}
		}
		return reopenClean(t, l, m, cfg)
	}
}

func TestRetriesAreRecognizedAfterTheirSegmentIsRemoved(t *testing.T) {
	for name, reload := range map[string]func(*Log, *vfs.Mem, Config) *Log{
		"stop":  stopped(t),
		"crash": killed(t),
		"seed":  func(l *Log, _ *vfs.Mem, _ Config) *Log { return seeded(t, mustSnapshot(t, l, 10, 1<<20)) },
		"truncation": func(l *Log, _ *vfs.Mem, _ Config) *Log {
			produce(t, l, 9, 0, 10, 1)
			if err := l.Truncate(10); err != nil {
				t.Fatal(err)
			}
			return l
		},
	} {
		l, m := newLog(t, Config{})
		for i := range int32(keptBatches) {
			produce(t, l, 9, 0, 2*i, 2)
		}
		mustRoll(t, l)
		mustFlush(t, l)
		if err := l.SetStartOffset(10); err != nil {
			t.Fatal(err)
		}
		l = reload(l, m, Config{})
		for i := range int32(keptBatches) {
			info, err := l.AppendAsLeader(idempotent(9, 0, 2*i, 2), 1)
			if err != nil || !info.Duplicate || info.First != ident.Offset(2*i) || info.MaxTimestamp != 1000+int64(2*i) {
				t.Errorf("after a %s, a retry of batch %d got %+v, %v", name, i, info, err)
			}
		}
		if l.Size() != 0 {
			t.Errorf("after a %s, the log has %d bytes", name, l.Size())
		}
	}
}

// busyProducers have written 5 batches each, in the order of their ids and with falling timestamps.
func busyProducers(count int64) *Producers {
	p := newProducers(nil, "")
	for id := range count {
		s := newProducer(batch.Header{ProducerID: id})
		for i := range int64(keptBatches) {
			s.add(batch.Header{ProducerID: id, BaseSequence: int32(i), BaseOffset: ident.Offset(id*keptBatches + i), MaxTimestamp: 100 - i})
		}
		p.insert(s)
	}
	return p
}

// batchCounts returns the number of batches in a snapshot for each producer id below count.
func batchCounts(t *testing.T, snapshot []byte, count int) []int {
	t.Helper()
	p, counts := newProducers(nil, ""), make([]int, count)
	if err := p.decode(snapshot); err != nil {
		t.Fatal(err)
	}
	for id, s := range p.byID {
		counts[id] = s.n
	}
	return counts
}

func TestReadersOfOneEntryForEachProducerGetTheLastBatch(t *testing.T) {
	entries := slices.Collect(slices.Chunk(producerEntry(busyProducers(1).encode()[producerSnapshotHeader:]), producerEntryBytes))
	first, last := entries[0], entries[len(entries)-1]
	if !bytes.Equal(first, last) || last.lastSequence() != keptBatches-1 {
		t.Errorf("the run begins with %x and ends with %x", first, last)
	}
	for _, e := range entries {
		if e.timestamp() > last.timestamp() {
			t.Errorf("in Kafka, sequence %d would expire after the last batch", e.lastSequence())
		}
	}
}

func TestSnapshotHasTheEarlierBatchesOfTheLatestProducers(t *testing.T) {
	want := append([]int{1, 1}, slices.Repeat([]int{keptBatches}, maxProducerHistories)...)
	if got := batchCounts(t, busyProducers(int64(len(want))).encode(), len(want)); !slices.Equal(got, want) {
		t.Errorf("got the batch counts %v", got)
	}
}

func TestEarlierBatchesNeverDisplaceAnOpenTransaction(t *testing.T) {
	p := busyProducers(4)
	p.byID[0].txnFirst = 0
	for entries, want := range map[int][]int{1: {1, 0, 0, 0}, 6: {1, 1, 1, 1}, 7: {1, 0, 0, 5}, 14: {1, 1, 5, 5}, 24: {5, 5, 5, 5}} {
		limit := producerSnapshotHeader + entries*producerEntryBytes
		snapshot := trimProducerSnapshot(p.encode(), limit)
		if got := batchCounts(t, snapshot, 4); !slices.Equal(got, want) || len(snapshot) > limit {
			t.Errorf("with room for %d entries, got the batch counts %v in %d bytes, want %v", entries, got, len(snapshot), want)
		}
	}
}
