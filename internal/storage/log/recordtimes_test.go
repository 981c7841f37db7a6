package log

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
)

// appendUnvalidated replicates a zstd batch whose header has an arbitrary maximum timestamp.
func appendUnvalidated(t *testing.T, l *Log, headerMax int64, timestamps ...int64) {
	t.Helper()
	b := batch.NewBuilder(l.EndOffset(), 1, timestamps[0])
	for _, ts := range timestamps {
		b.AppendAt(ts, []byte("k"), []byte("v"))
	}
	raw, err := new(batch.Rewriter).Compress(b.Build(), batch.Zstd)
	if err != nil {
		t.Fatal(err)
	}
	binary.BigEndian.PutUint64(raw[35:], uint64(headerMax))
	binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[batch.CRCStart:], castagnoli))
	if _, err := l.AppendAsFollower(raw); err != nil {
		t.Fatal(err)
	}
}

// expectStart applies a retention of 1 s.
func expectStart(t *testing.T, l *Log, nowMs int64, want ident.Offset) {
	t.Helper()
	if _, _, err := l.DeleteOldSegments(nowMs, Limits{Ms: 1000, Bytes: -1}, l.EndOffset()); err != nil || l.StartOffset() != want {
		t.Fatalf("at %d: log start %d, want %d; error %v", nowMs, l.StartOffset(), want, err)
	}
}

// eachWrongHeader tests reopened logs with timestamps 1000, 2000, 9000, 3000 and 4000 in a sealed segment.
func eachWrongHeader(t *testing.T, settings Settings, test func(*testing.T, *Log)) {
	for name, headerMax := range map[string]int64{"too small": 3000, "too large": 1 << 50, "unset": -1} {
		t.Run(name, func(t *testing.T) {
			fsys := vfs.NewMem()
			l, _ := mustOpen(t, fsys, Config{})
			appendUnvalidated(t, l, min(headerMax, 1000), 1000)
			appendUnvalidated(t, l, headerMax, 2000, 9000, 3000)
			appendUnvalidated(t, l, 4000, 4000)
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
			mustClose(t, l)
			l, _ = mustOpen(t, fsys, Config{Settings: settings, CleanShutdown: true})
			test(t, l)
		})
	}
}

func TestRetentionUsesRecordTimestamps(t *testing.T) {
	eachWrongHeader(t, Settings{}, func(t *testing.T, l *Log) {
		expectStart(t, l, 10_000, 0)
		if s := l.segments[0]; s.times.verified().bytes == s.size {
			t.Error("read beyond the first record that keeps the segment")
		}
		expectStart(t, l, 10_001, 5)
	})
}

func TestCompactionLagUsesRecordTimestamps(t *testing.T) {
	eachWrongHeader(t, Settings{Compaction: Compaction{Enabled: true, MinLagMs: 1000, MaxLagMs: 2000}}, func(t *testing.T, l *Log) {
		for nowMs, due := range map[int64]bool{9999: false, 10_000: true} {
			if state, err := l.CleanState(nowMs, 5); err != nil || (state.DirtyBytes > 0) != due || state.Overdue != due {
				t.Errorf("at %d: %+v, error %v", nowMs, state, err)
			}
		}
	})
}

func TestLookupsUseRecordTimestamps(t *testing.T) {
	eachWrongHeader(t, Settings{}, func(t *testing.T, l *Log) {
		expect := func(want ident.Offset) func(TimestampOffset, bool, error) {
			return func(got TimestampOffset, ok bool, err error) {
				t.Helper()
				if err != nil || ok != (want >= 0) || ok && got.Offset != want {
					t.Errorf("got %+v, %v, %v; want offset %d", got, ok, err, want)
				}
			}
		}
		expect(0)(l.OffsetForTimestamp(0, nil))
		expect(2)(l.OffsetForTimestamp(3500, nil))
		expect(-1)(l.OffsetForTimestamp(9001, nil))
		expect(2)(l.MaxTimestamp(5, nil))
		expect(0)(l.MaxTimestamp(1, nil))
		if err := l.SetStartOffset(3); err != nil {
			t.Fatal(err)
		}
		expect(3)(l.OffsetForTimestamp(0, nil))
		expect(4)(l.MaxTimestamp(5, nil))
	})
}

func TestTruncationDiscardsVerifiedTimestamps(t *testing.T) {
	l, _ := newLog(t, Config{})
	appendUnvalidated(t, l, 1000, 1000)
	appendUnvalidated(t, l, 1000, 2000)
	expectStart(t, l, 2500, 0)
	mustTruncate(t, l, 1)
	appendUnvalidated(t, l, 1000, 9000)
	expectStart(t, l, 10_000, 0)
}

func TestUnverifiedRecordsAreKept(t *testing.T) {
	l, _ := newLog(t, Config{VerifyTimestampsApart: true})
	appendValidated := func() {
		valid, err := batch.Validate(records(0, 1, 1, 10), batch.Rules{TimestampAfterMaxMs: -1}, nil)
		if err == nil {
			_, err = l.AppendValidated(valid, 1)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	appendValidated()
	expectStart(t, l, 10_000, 1)
	appendUnvalidated(t, l, 1000, 1000)
	appendValidated()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := l.VerifyTimestamps(0, 9000, compression.NewLimiter(membudget.NewPool(1<<24), 1).BoundedJob(ctx)); !errors.Is(err, compression.ErrBusy) {
		t.Fatalf("cancelled job: %v", err)
	}
	expectStart(t, l, 10_000, 1)
	if err := l.VerifyTimestamps(0, 9000, nil); err != nil {
		t.Fatal(err)
	}
	expectStart(t, l, 10_000, 3)
}

func TestFutureTimestampDelaysDeletionButNotEviction(t *testing.T) {
	l, _, err := Open(vfs.OS(), t.TempDir(), Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, l)
	appendUnvalidated(t, l, 1<<50, 1<<50)
	if err := os.Chtimes(l.active().path(logSuffix), time.Time{}, time.UnixMilli(9000)); err != nil {
		t.Fatal(err)
	}
	for want, nowMs := range []int64{10_000, 10_001} {
		if end, err := l.EvictionEnd(nowMs, Limits{Ms: 1000, Bytes: -1}, 1); err != nil || int(end) != want {
			t.Errorf("at %d ms, the eviction ends at %d instead of %d: %v", nowMs, end, want, err)
		}
	}
	expectStart(t, l, 10_001, 0)
}

func TestRecordsWithoutTimestampsExpireByModificationTime(t *testing.T) {
	l, _, err := Open(vfs.OS(), t.TempDir(), Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, l)
	appendUnvalidated(t, l, -1, -1)
	if err := os.Chtimes(l.active().path(logSuffix), time.Time{}, time.UnixMilli(9000)); err != nil {
		t.Fatal(err)
	}
	expectStart(t, l, 10_000, 0)
	expectStart(t, l, 10_001, 1)
}

func TestModificationTimeAllowsForTheHostsClock(t *testing.T) {
	l, _, err := Open(vfs.OS(), t.TempDir(), Config{HostClockError: func() time.Duration { return 5 * time.Second }})
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, l)
	appendUnvalidated(t, l, -1, -1)
	if err := os.Chtimes(l.active().path(logSuffix), time.Time{}, time.UnixMilli(4000)); err != nil {
		t.Fatal(err)
	}
	expectStart(t, l, 10_000, 0)
	expectStart(t, l, 10_001, 1)
}

func TestPlaceholderExpiresByModificationTime(t *testing.T) {
	l, _, err := Open(vfs.OS(), t.TempDir(), Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, l)
	if _, err := l.AppendAsFollower(Placeholder(0, 0)); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(l.active().path(logSuffix), time.Time{}, time.UnixMilli(9000)); err != nil {
		t.Fatal(err)
	}
	expectStart(t, l, 10_000, 0)
	expectStart(t, l, 10_001, 1)
}
