package log

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// unprotectedBits are those of the base offset, the length and the leader epoch.
const unprotectedBits = 16 * 8

// observeReads describes what clients receive from each offset and timestamp. An entry is nil if they get ErrCorrupt.
func observeReads(t *testing.T, l *Log, batchBytes, perBatch int) (results [][]byte) {
	t.Helper()
	end := l.EndOffset()
	note := func(result []byte, err error) {
		if errors.Is(err, ErrCorrupt) {
			result = nil
		} else if err != nil {
			t.Fatal(err)
		}
		results = append(results, result)
	}
	for from := ident.Offset(0); from < end; from += 3 {
		for _, maxBytes := range []int{1, 600, 1 << 20} {
			c, err := l.Read(from, maxBytes, end, true)
			var result []byte
			if err == nil {
				skipped := c.Next - c.First - ident.Offset(c.Bytes/batchBytes*perBatch)
				result, err = c.AppendTo(fmt.Appendf(nil, "from %d, skipping %d, any %v: ", c.First, skipped, c.Bytes > 0))
				if streamed := c.Verify(); (streamed == nil) != (err == nil) {
					t.Fatalf("from offset %d: Verify returned %v, but AppendTo %v", from, streamed, err)
				}
			}
			c.Release()
			note(result, err)
		}
		found, ok, err := l.OffsetForTimestamp(1000+int64(from), nil)
		note(fmt.Appendln(nil, found, ok), err)
	}
	return results
}

// Each batch has 256 bytes and 4 records, so that flipped bits also lead to the boundaries of other batches.
func TestFlippedBitNeverChangesWhatIsRead(t *testing.T) {
	skipSweepUnderRace(t)
	const batchBytes, perBatch, perSegment = 256, 4, 4
	for _, interval := range []int64{1, 300, 4096} { // an index entry for every batch, every second one, and none
		nowMs := int64(1_000_000)
		l, m := newLog(t, Config{Settings: Settings{IndexIntervalBytes: interval}, WallMillis: func() int64 { return nowMs }})
		for i := range 2 * perSegment {
			if i == perSegment {
				mustRoll(t, l)
			}
			b := batch.NewBuilder(0, -1, 1000+int64(i*perBatch))
			for r, size := range [perBatch]int{42, 42, 42, 41} {
				b.AppendAt(1000+int64(i*perBatch+r), nil, bytes.Repeat([]byte{byte(i)}, size))
			}
			if info, err := l.AppendAsLeader(b.Build(), ident.Epoch(2+i/3*4)); err != nil || info.Bytes != batchBytes {
				t.Fatalf("appended %d bytes: %v", info.Bytes, err)
			}
		}
		nowMs += tailLifeMs + 1
		want := observeReads(t, l, batchBytes, perBatch)
		for target := range 2 * perSegment {
			name := logfile.Name(ident.Offset(target/perSegment*perSegment*perBatch), logSuffix)
			segment := l.segments[target/perSegment]
			index := segment.loaded.Load()
			for bit := range batchBytes * 8 {
				if bit >= unprotectedBits && bit%8 != (bit/8+target)%8 || bit >= batch.HeaderSize*8 && bit/8%64 != 63 {
					continue // the checksum treats all its bits alike
				}
				flip := flipBitAt(int64(target%perSegment*batchBytes+bit/8), bit%8)
				patch(t, m, name, flip)
				for i, got := range observeReads(t, l, batchBytes, perBatch) {
					if got != nil && !bytes.HasPrefix(want[i], got) {
						t.Fatalf("interval %d, bit %d of batch %d: read %d returned %.40q, want %.40q",
							interval, bit, target, i, got, want[i])
					}
				}
				patch(t, m, name, flip)
				segment.replaceIndex(index) // a read may have rebuilt it from the flipped header
			}
		}
		if got := observeReads(t, l, batchBytes, perBatch); !slices.EqualFunc(got, want, bytes.Equal) {
			t.Fatalf("interval %d: the repaired log is not readable", interval)
		}
	}
}

func TestScrubConfirmsTheFlippedBitThatAReadHasFound(t *testing.T) {
	whole, segments := filled(t)
	for bit := range (batch.HeaderSize + 1) * 8 {
		m := whole.CrashClone(nil, 100)
		l, _ := mustOpen(t, m, flushedSmall())
		patch(t, m, logfile.Name(segments[1], logSuffix), flipBitAt(int64(bit/8), bit%8))
		c, err := l.Read(0, 1<<20, l.EndOffset(), true)
		err = errors.Join(err, c.Verify())
		c.Release()
		if !l.Suspect(err) || !scrubAll(t, l) {
			t.Fatalf("bit %d: the read returned %v, and the scrub found %v", bit, err, l.Damage())
		}
		for _, from := range []ident.Offset{0, l.Damage()[0].To} {
			c, err := l.Read(from, 1<<20, l.EndOffset(), true)
			if err != nil || c.Bytes == 0 {
				t.Fatalf("bit %d: read %d intact bytes from offset %d: %v", bit, c.Bytes, from, err)
			}
			c.Release()
		}
	}
}

// A replica led epoch 5 from offset 4, and the new leader has more records of epoch 4 there (KIP-279).
func TestRecordsThatReplaceADroppedEpochAreNotCorrupt(t *testing.T) {
	for _, how := range []string{"truncation", "restart"} {
		t.Run(how, func(t *testing.T) {
			nowMs := int64(1_000_000)
			cfg := Config{WallMillis: func() int64 { return nowMs }}
			l, m := newLog(t, cfg)
			mustAppend(t, l, 4, 4, 10)
			if how == "truncation" {
				mustAppend(t, l, 5, 2, 10)
				mustTruncate(t, l, 4)
			} else {
				if err := l.AssignEpoch(5); err != nil {
					t.Fatal(err)
				}
				mustClose(t, l)
				l, _ = mustOpen(t, m, cfg)
			}
			if _, err := l.AppendAsFollower(batchOf(4, 3, 4)); err != nil {
				t.Fatal(err)
			}
			nowMs += tailLifeMs + 1
			c, err := l.Read(4, 1<<20, l.EndOffset(), true)
			if err != nil || c.Next != 7 {
				t.Fatalf("read up to offset %d, want 7: %v", c.Next, err)
			}
			c.Release()
		})
	}
}

func TestOnlyRecentAppendsAreServedWithoutReadingThem(t *testing.T) {
	nowMs, reads := int64(1_000_000), 0
	l, _ := mustOpen(t, vfs.Inject(vfs.NewMem(), func(op, _ string) error {
		if op == vfs.OpRead {
			reads++
		}
		return nil
	}), Config{WallMillis: func() int64 { return nowMs }})
	for range tailBatches {
		nowMs += tailLifeMs * 2 / 3
		mustAppend(t, l, 0, 1, 10)
	}
	for from, verified := range map[ident.Offset]bool{0: true, tailBatches - 2: false} {
		reads = 0
		c, err := l.Read(from, 1<<20, l.EndOffset(), true)
		if err = errors.Join(err, c.Verify()); err != nil || reads > 0 != verified {
			t.Errorf("from offset %d: %d reads of the file, %v", from, reads, err)
		}
		c.Release()
	}
}

// Read may hold the owner's lock.
func TestReadLeavesTheBatchesToVerify(t *testing.T) {
	reads := 0
	l, _ := mustOpen(t, vfs.Inject(vfs.NewMem(), func(op, _ string) error {
		if op == vfs.OpRead {
			reads++
		}
		return nil
	}), Config{})
	for l.Size() < 64*scanBytes {
		mustAppend(t, l, 0, 16, 1000)
	}
	mustRoll(t, l)
	reads = 0
	c, err := l.Read(0, int(l.Size()), l.EndOffset(), true)
	defer c.Release()
	if err != nil || int64(c.Bytes) != l.Size() || reads > 8 {
		t.Fatalf("located %d of %d bytes with %d reads of the file: %v", c.Bytes, l.Size(), reads, err)
	}
	reads = 0
	if _, err := c.AppendTo(nil); err != nil || reads != 1 {
		t.Fatalf("copied and verified the chunk with %d reads of the file: %v", reads, err)
	}
}

func TestTimestampLookupDoesNotVerifyOlderSegments(t *testing.T) {
	reads := 0
	l, _ := mustOpen(t, vfs.Inject(vfs.NewMem(), func(op, _ string) error {
		if op == vfs.OpRead {
			reads++
		}
		return nil
	}), Config{})
	for range 4 { // With equal timestamps, the time index has only the first batch.
		put(t, l, batch.NewBuilder(0, -1, 1000).Append(nil, make([]byte, 12*scanBytes)))
	}
	mustRoll(t, l)
	put(t, l, batch.NewBuilder(0, -1, 2000).Append(nil, []byte("newer")))
	reads = 0
	if found, ok, err := l.OffsetForTimestamp(2000, nil); err != nil || !ok || found.Offset != 4 || reads > 12 {
		t.Fatalf("found %v, %t with %d reads of the files: %v", found, ok, reads, err)
	}
}
