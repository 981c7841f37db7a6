package log

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Kafka's snapshot keeps the last batch of a producer. A client may have five in flight when a node stops, and repeats them all,
// the oldest first.
func TestRepeatOfAnyOfFiveBatchesIsKnownAfterARestart(t *testing.T) {
	for _, c := range []struct {
		name    string
		segment int64
		between int // batches of others
		reopen  func(l *Log, m *vfs.Mem, cfg Config) *Log
	}{
		{"stopped", 1 << 20, 0, stoppedByKafka(t)}, {"stopped, among others", 1 << 20, 7, stoppedByKafka(t)}, {"stopped, over segments", 300, 3, stoppedByKafka(t)},
		{"stopped, far apart", 1 << 20, 600, stoppedByKafka(t)},
		{"killed", 1 << 20, 3, killed(t)}, {"killed, over segments", 300, 3, killed(t)},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := Config{Settings: Settings{SegmentBytes: c.segment}}
			l, m := newLog(t, cfg)
			wrote := map[int32]ident.Offset{}
			for i := range int32(8) {
				wrote[i] = produce(t, l, 9, 2, 2*i, 2).First
				for other := range c.between {
					produce(t, l, int64(100+other), 0, i, 1)
				}
			}
			l = c.reopen(l, m, cfg)
			end := l.EndOffset()
			for _, i := range []int32{3, 4, 5, 6, 7} {
				want := AppendInfo{First: wrote[i], Last: wrote[i] + 1, MaxTimestamp: 1000 + int64(2*i), LogAppendTime: -1, Duplicate: true}
				if diff := cmp.Diff(want, produce(t, l, 9, 2, 2*i, 2)); diff != "" {
					t.Fatalf("batch %d: %s", i, diff)
				}
			}
			for name, sequence := range map[string]int32{"older ones": 4, "half of one": 7, "a gap": 18} {
				if _, err := l.AppendAsLeader(idempotent(9, 2, sequence, 2), 0); !errors.Is(err, ErrOutOfOrderSequence) {
					t.Errorf("%s: %v", name, err)
				}
			}
			if l.EndOffset() != end {
				t.Fatalf("it ends at %d, not %d: something was appended", l.EndOffset(), end)
			}
			produce(t, l, 9, 2, 16, 1)
		})
	}
}

func stopped(t *testing.T) func(*Log, *vfs.Mem, Config) *Log {
	return func(l *Log, m *vfs.Mem, cfg Config) *Log {
		mustClose(t, l)
		return reopenClean(t, l, m, cfg)
	}
}

// reopenClean opens a closed log again, which must need no recovery.
func reopenClean(t *testing.T, closed *Log, m *vfs.Mem, cfg Config) *Log {
	t.Helper()
	cfg.CleanShutdown, cfg.RecoveryPoint = true, closed.FlushedOffset()
	l, rec := mustOpen(t, m, cfg)
	if rec.Repaired() || rec.Scanned > 0 {
		t.Fatalf("%+v", rec)
	}
	return l
}

func killed(t *testing.T) func(*Log, *vfs.Mem, Config) *Log {
	return func(_ *Log, m *vfs.Mem, cfg Config) *Log {
		l, _ := mustOpen(t, m.CrashClone(nil, 100), cfg)
		return l
	}
}

// Batches of an earlier epoch are none that a producer may repeat in this one, and what is gone is not found.
func TestRecallFindsWhatIsOfTheSameEpochAndThere(t *testing.T) {
	cfg := Config{Settings: Settings{SegmentBytes: 200}}
	l, m := newLog(t, cfg)
	for i := range int32(3) {
		produce(t, l, 9, 0, i, 1)
	}
	for i := range int32(3) {
		produce(t, l, 9, 1, i, 1)
	}
	l = stoppedByKafka(t)(l, m, cfg)
	if info := produce(t, l, 9, 1, 0, 1); !info.Duplicate || info.First != 3 {
		t.Fatalf("%+v", info)
	}
	// A snapshot has the last batch twice.
	if n := (len(l.producers.Encode())-producerSnapshotHeader)/producerEntryBytes - 1; n != 3 {
		t.Fatalf("%d batches are remembered", n)
	}
	// A second search would use the nil history.
	if more, err := l.producers.Recall([]batch.Header{{ProducerID: 9, ProducerEpoch: 1}}, nil); more || err != nil {
		t.Fatalf("a second recall: %t, %v", more, err)
	}

	if err := l.SetStartOffset(5); err != nil {
		t.Fatal(err)
	}
	l = stoppedByKafka(t)(l, m, cfg)
	if _, err := l.AppendAsLeader(idempotent(9, 1, 0, 1), 0); !errors.Is(err, ErrOutOfOrderSequence) {
		t.Fatalf("a batch whose segment is gone: %v", err)
	}
}
