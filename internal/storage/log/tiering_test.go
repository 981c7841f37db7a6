package log

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func sequencedBatch(producer int64, sequence int32, transactional bool) []byte {
	b := batch.NewBuilder(0, 0, 1)
	if b.Producer(producer, 0, sequence); transactional {
		b.Transactional()
	}
	b.AppendAt(1, nil, []byte("v"))
	return b.Build()
}

// seedingLeader has 1 batch of each of the producers 0 to 9, in a sealed segment. Those of 0 and 1 begin transactions.
func seedingLeader(t *testing.T) *Log {
	l, _ := newLog(t, Config{})
	for producer := range int64(10) {
		if _, err := l.AppendAsLeader(sequencedBatch(producer, 0, producer < 2), 1); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	if below, at := l.SnapshotOffset(9), l.SnapshotOffset(10); below != 0 || at != 10 {
		t.Fatalf("got the snapshot offsets %d and %d, want 0 and 10", below, at)
	}
	return l
}

// seeded returns a log that has lost power right after its restart.
func seeded(t *testing.T, snapshot []byte) *Log {
	l, mem := newLog(t, Config{})
	mustAppend(t, l, 0, 3, 10)
	if err := l.RestartAt(10, snapshot); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, mem.CrashClone(rand.New(rand.NewPCG(1, 1)), 0), Config{})
	if l.StartOffset() != 10 || l.EndOffset() != 10 {
		t.Fatalf("the log spans %d to %d", l.StartOffset(), l.EndOffset())
	}
	return l
}

func TestSeededLogRejectsADuplicateBatch(t *testing.T) {
	l := seeded(t, mustSnapshot(t, seedingLeader(t), 10, 1<<20))
	if info, err := l.AppendAsLeader(sequencedBatch(5, 0, false), 2); err != nil || info.First != 5 || l.EndOffset() != 10 {
		t.Errorf("a duplicate got %+v, %v, and the log ends at %d", info, err, l.EndOffset())
	}
	if _, err := l.AppendAsLeader(sequencedBatch(5, 2, false), 2); !errors.Is(err, ErrOutOfOrderSequence) {
		t.Errorf("a gap in the sequence got %v", err)
	}
	if info, err := l.AppendAsLeader(sequencedBatch(5, 1, false), 2); err != nil || info.First != 10 {
		t.Errorf("the next batch got %+v, %v", info, err)
	}
}

func TestTrimmedProducerSnapshotKeepsOpenTransactionsAndRecentProducers(t *testing.T) {
	const limit = producerSnapshotHeader + 3*producerEntryBytes + 1
	snapshot := mustSnapshot(t, seedingLeader(t), 10, limit)
	l := seeded(t, snapshot)
	if open := l.Producers().OpenTransactions(); open != 2 || len(snapshot) > limit {
		t.Errorf("got %d open transactions from %d bytes", open, len(snapshot))
	}
	if info, err := l.AppendAsLeader(sequencedBatch(9, 0, false), 2); err != nil || info.First != 9 {
		t.Errorf("a duplicate of the latest producer got %+v, %v", info, err)
	}
}

func TestRestartAtIgnoresAMalformedSnapshot(t *testing.T) {
	snapshot := mustSnapshot(t, seedingLeader(t), 10, 1<<20)
	for _, malformed := range [][]byte{nil, snapshot[:len(snapshot)-1], bytes.Repeat([]byte{1}, len(snapshot))} {
		if open := seeded(t, malformed).Producers().OpenTransactions(); open != 0 {
			t.Errorf("got %d open transactions from %x", open, malformed)
		}
	}
}

func mustSnapshot(t *testing.T, l *Log, at ident.Offset, maxBytes int) []byte {
	t.Helper()
	data, err := l.ProducerSnapshot(at, maxBytes)
	if err != nil {
		t.Fatal(err)
	}
	return data
}
