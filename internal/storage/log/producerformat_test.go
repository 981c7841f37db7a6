package log

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Sizes in Kafka's snapshot format.
const producerSnapshotHeader, producerEntryBytes = 10, 46

// lastBatches returns the first entry of each producer in a snapshot, which describes its last batch.
func lastBatches(snapshot []byte) [][]byte {
	entries := slices.Collect(slices.Chunk(snapshot[producerSnapshotHeader:], producerEntryBytes))
	return slices.CompactFunc(entries, func(a, b []byte) bool { return bytes.Equal(a[:8], b[:8]) })
}

// forgetSnapshots replaces the producer state with one that knows no snapshot, and leaves the files.
func (l *Log) forgetSnapshots() {
	stable := l.producers.FlushedStable()
	*l.producers = *producerstate.New(l.fsys, l.dir, l.cfg.WallMillis, nil)
	l.producers.Flushed(stable)
}

// stoppedByKafka restarts a log from snapshots that have one entry for each producer.
func stoppedByKafka(t *testing.T) func(*Log, *vfs.Mem, Config) *Log {
	return func(l *Log, m *vfs.Mem, cfg Config) *Log {
		mustClose(t, l)
		for _, at := range l.producers.Snapshots() {
			data, err := vfs.ReadFile(m, l.producers.SnapshotPath(at))
			if err != nil {
				t.Fatal(err)
			}
			entries := lastBatches(data)
			single := slices.Concat(data[:producerSnapshotHeader], slices.Concat(entries...))
			binary.BigEndian.PutUint32(single[6:], uint32(len(entries)))
			binary.BigEndian.PutUint32(single[2:], crc32.Checksum(single[6:], castagnoli))
			if err := vfs.WriteFile(m, l.producers.SnapshotPath(at), single, true); err != nil {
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
		for i := range int32(producerstate.KeptBatches) {
			produce(t, l, 9, 0, 2*i, 2)
		}
		mustRoll(t, l)
		mustFlush(t, l)
		if err := l.SetStartOffset(10); err != nil {
			t.Fatal(err)
		}
		l = reload(l, m, Config{})
		for i := range int32(producerstate.KeptBatches) {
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
