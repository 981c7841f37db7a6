package log

import (
	"errors"
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
)

func TestSequenceGapIsAcceptedOnlyWhereCompactionMayHaveHiddenIt(t *testing.T) {
	var nowMs int64
	cfg := Config{Settings: cleanSettings(0), WallMillis: func() int64 { return nowMs }}
	leader, _ := newLog(t, cfg)
	write := func(id int64, sequence int32, timestamp int64, key string) {
		nowMs = timestamp
		put(t, leader, batch.NewBuilder(0, -1, timestamp).Producer(id, 0, sequence).Append([]byte(key), []byte("v")))
	}
	write(1, 0, 1000, "stays")
	write(1, 1, 1000, "replaced")
	write(2, 0, 2000, "replaced")
	write(3, 0, 2000, "last")
	leader.Producers().ExpireBefore(2000)
	mustRoll(t, leader)
	compact(t, leader, 2000)
	for _, restart := range []bool{false, true} {
		l, fsys := newLog(t, cfg)
		if _, err := l.AppendAsFollower(readAll(t, leader, 1<<20)); err != nil {
			t.Fatal(err)
		}
		if restart {
			l = stopped(t)(l, fsys, cfg)
		}
		if _, err := l.AppendAsLeader(idempotent(2, 0, 2, 1), 1); !errors.Is(err, ErrOutOfOrderSequence) {
			t.Errorf("restart %v: a producer with no gap behind its last batch skipped a sequence: %v", restart, err)
		}
		if _, err := l.AppendAsLeader(idempotent(1, 0, 2, 1), 1); err != nil {
			t.Errorf("restart %v: the next batch of the expired producer: %v", restart, err)
		}
		if _, err := l.AppendAsLeader(idempotent(1, 0, 4, 1), 1); !errors.Is(err, ErrOutOfOrderSequence) {
			t.Errorf("restart %v: a gap after the producer has resumed: %v", restart, err)
		}
	}
}
