package log

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
)

// These tests flip a bit in a batch header before an operation that destroys records. Lookups read headers without
// verifying checksums, so each such operation must do that itself.

func TestTruncationRemovesNothingIntactAfterAFlippedBit(t *testing.T) {
	whole, segments := filled(t)
	for bit := range batch.HeaderSize * 8 {
		m := whole.CrashClone(nil, 100)
		l, _ := mustOpen(t, m, flushedSmall())
		patch(t, m, logfile.Name(segments[1], logSuffix), flipBitAt(int64(bit/8), bit%8))
		to := segments[1] + 4 // an intact batch lies in between
		if err := l.Truncate(to); err != nil || l.EndOffset() != to {
			t.Errorf("bit %d: ends at %d after a truncation to %d: %v", bit, l.EndOffset(), to, err)
		}
	}
}

func TestMetadataLogStopsInsteadOfTruncatingTooFar(t *testing.T) {
	whole, segments := filled(t)
	cfg := flushedSmall()
	cfg.StopOnCorruption = true
	for bit := range batch.HeaderSize * 8 {
		m := whole.CrashClone(nil, 100)
		l, _ := mustOpen(t, m, cfg)
		patch(t, m, logfile.Name(segments[1], logSuffix), flipBitAt(int64(bit/8), bit%8))
		to := segments[1] + 2
		if err := l.Truncate(to); l.EndOffset() < to || err != nil && !errors.Is(err, ErrCorrupt) {
			t.Errorf("bit %d: ends at %d after a truncation to %d: %v", bit, l.EndOffset(), to, err)
		}
	}
}

func TestRetentionKeepsARecentRecordAfterAFlippedBit(t *testing.T) {
	const now = 1_700_000_000_000
	for bit := range batch.HeaderSize * 8 {
		l, m := newLog(t, Config{})
		put(t, l, batch.NewBuilder(0, -1, 1000).Append(nil, []byte("expired")))
		recent := l.Size()
		put(t, l, batch.NewBuilder(0, -1, now).Append(nil, []byte("recent")))
		mustFlush(t, l)
		patch(t, m, logfile.Name(0, logSuffix), flipBitAt(recent+int64(bit/8), bit%8))
		for range 2 { // before and after the corruption is known
			deleted, _, err := l.DeleteOldSegments(now+1000, Limits{Ms: 60_000, Bytes: -1}, 2)
			if deleted > 0 || err != nil && !l.Suspect(err) {
				t.Fatalf("bit %d: deleted %d segments: %v", bit, deleted, err)
			}
			scrubAll(t, l)
		}
	}
}

func TestCompactionStopsAtAFlippedBaseOffset(t *testing.T) {
	for bit := range 8 * 8 {
		l, m := newLog(t, Config{Settings: cleanSettings(0)})
		put(t, l, batch.NewBuilder(0, -1, 1000).Append([]byte("other"), []byte("value")))
		put(t, l, batch.NewBuilder(0, -1, 1000).Append([]byte("key"), []byte("older")))
		latest := l.Size()
		put(t, l, batch.NewBuilder(0, -1, 1000).Append([]byte("key"), []byte("latest")))
		mustRoll(t, l)
		mustFlush(t, l)
		patch(t, m, logfile.Name(0, logSuffix), flipBitAt(latest+int64(bit/8), bit%8))
		c, err := l.BeginClean(2000, l.EndOffset(), CleanOptions{Map: NewOffsetMap(0)})
		if err != nil || c == nil {
			t.Fatalf("bit %d: nothing to compact: %v", bit, err)
		}
		if _, err := l.EndClean(c, c.Run()); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("bit %d: the compaction ended with %v, want ErrCorrupt", bit, err)
		}
	}
}

func TestTruncationBetweenTwoScrubsRestartsTheSegment(t *testing.T) {
	m, segments := filled(t)
	l, _ := mustOpen(t, m, flushedSmall())
	patch(t, m, logfile.Name(segments[0], logSuffix), flipAt(100))
	s := l.BeginScrub(1) // finds the corrupt batch, but records it only at the end of the segment
	if _, err := l.EndScrub(s, s.Run()); err != nil || l.Damaged() {
		t.Fatalf("after the first batch: %v, %v", l.Damage(), err)
	}
	mustTruncate(t, l, 0)
	for len(l.Segments()) < 2 {
		mustAppend(t, l, 9, 2, 50)
	}
	if scrubAll(t, l) {
		t.Fatalf("corruption in an intact log: %v", l.Damage())
	}
}

func TestAppendsDuringAScrubAreNotCorrupt(t *testing.T) {
	for _, corrupt := range []bool{false, true} {
		l, m := newLog(t, Config{})
		mustAppend(t, l, 1, 2, 50)
		mustAppend(t, l, 1, 2, 50)
		if corrupt {
			patch(t, m, logfile.Name(0, logSuffix), flipAt(-1))
		}
		l.SuspectOffset(0)
		s := l.BeginScrub(1 << 20)
		mustAppend(t, l, 2, 2, 50)
		if found, err := l.EndScrub(s, s.Run()); err != nil || found != corrupt {
			t.Fatalf("corrupt %v: found %v: %v", corrupt, l.Damage(), err)
		}
		if d := l.Damage(); corrupt && (len(d) != 1 || d[0].From != 2 || d[0].To != 4) {
			t.Fatalf("%v, want only the batch before the append", d)
		}
	}
}

func TestCorruptLastSegmentExpiresByItsModificationTime(t *testing.T) {
	dir := t.TempDir()
	l, _, err := Open(vfs.OS(), dir, Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, l)
	mustAppend(t, l, 1, 2, 50)
	name, modified := filepath.Join(dir, logfile.Name(0, logSuffix)), time.UnixMilli(1_700_000_000_000)
	if err := errors.Join(os.WriteFile(name, make([]byte, l.Size()), 0o644), os.Chtimes(name, modified, modified)); err != nil {
		t.Fatal(err)
	}
	l.SuspectOffset(0)
	scrubAll(t, l)
	for want, age := range []int64{60_000, 60_001} {
		if deleted, _, err := l.DeleteOldSegments(modified.UnixMilli()+age, Limits{Ms: 60_000, Bytes: -1}, 2); err != nil || deleted != want {
			t.Fatalf("after %d ms: deleted %d segments, want %d: %v", age, deleted, want, err)
		}
	}
}

func TestSuspectSegmentDoesNotEndTheScrubEarly(t *testing.T) {
	m, segments := filled(t)
	l, _ := mustOpen(t, m, flushedSmall())
	patch(t, m, logfile.Name(segments[0], logSuffix), flipAt(100))
	l.SuspectOffset(l.EndOffset() - 1)
	if !scrubAll(t, l) {
		t.Fatal("the pass skipped the segments before the suspect one")
	}
}
