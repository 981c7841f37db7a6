package log

import (
	"bytes"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestIndexWithAFlippedBitMisleadsNoLookup(t *testing.T) {
	whole, segments := filled(t)
	for _, suffix := range []string{indexSuffix, timeIndexSuffix} {
		name := "/data/t-0/" + logfile.Name(segments[1], suffix)
		raw, err := vfs.ReadFile(whole, name)
		if err != nil || len(raw) == 0 {
			t.Fatalf("%d bytes, %v", len(raw), err)
		}
		for bit := range 8 * len(raw) {
			flipped := append([]byte(nil), raw...)
			flipped[bit/8] ^= 1 << (bit % 8)
			m := whole.CrashClone(nil, 100)
			if err := vfs.WriteFile(m, name, flipped, true); err != nil {
				t.Fatal(err)
			}
			cfg := small
			cfg.RecoveryPoint = 40 // not scanned
			l, _ := mustOpen(t, m, cfg)
			for o := range ident.Offset(40) {
				c, err := l.Read(o, 100, 40, true)
				if err != nil || c.First != o&^1 || c.Next != c.First+2 {
					t.Fatalf("%s, bit %d: read at %d: %d to %d, %v", suffix, bit, o, c.First, c.Next, err)
				}
				c.Release()
				c, err = l.Read(o&^7, 1<<20, o&^1+2, true)
				if err != nil || c.Next != o&^1+2 {
					t.Fatalf("%s, bit %d: read from %d below %d: to %d, %v", suffix, bit, o&^7, o&^1+2, c.Next, err)
				}
				c.Release()
				found, ok, err := l.OffsetForTimestamp(1000+int64(o), nil)
				if err != nil || !ok || found.Offset != o {
					t.Fatalf("%s, bit %d: look-up of the time of %d: %+v, %v", suffix, bit, o, found, err)
				}
			}
			largest, err := l.view.Load().at(1).largestBetween(0, l.EndOffset(), nil)
			if want := 1000 + int64(segments[2]) - 1; err != nil || largest != want {
				t.Fatalf("%s, bit %d: largest timestamp %d, want %d, %v", suffix, bit, largest, want, err)
			}
		}
	}
}

func TestReadsOmitCorruptBytesBetweenConsecutiveBatches(t *testing.T) {
	var batches [][]byte
	for o := ident.Offset(0); o < 12; o += 2 {
		batches = append(batches, fetched(o, 1, 2))
	}
	// The second segment begins with batch 3, or with the stray bytes before it.
	for at := 1; at < len(batches); at++ {
		parts := slices.Clone(batches)
		parts[at] = slices.Concat([]byte("stray bytes"), parts[at])
		dir := logDirWith(t, map[string]string{
			logfile.Name(0, logSuffix): string(slices.Concat(parts[:3]...)),
			logfile.Name(6, logSuffix): string(slices.Concat(parts[3:]...)),
		})
		l, _ := mustOpen(t, dir, Config{RecoveryPoint: 12, Settings: Settings{IndexIntervalBytes: 1}})
		var got []byte
		for from := ident.Offset(0); from < 12; {
			c, err := l.Read(from, 1<<20, 12, true)
			if err != nil || c.Next <= from {
				t.Fatalf("stray bytes before batch %d: read at %d ends at %d: %v", at, from, c.Next, err)
			}
			if got, err = c.AppendTo(got); err != nil {
				t.Fatal(err)
			}
			c.Release()
			from = c.Next
		}
		if want := slices.Concat(batches...); !bytes.Equal(got, want) {
			t.Errorf("stray bytes before batch %d: read %d bytes, want %d", at, len(got), len(want))
		}
	}
}
