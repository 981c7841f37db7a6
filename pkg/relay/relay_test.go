package relay

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

func piece(partition int32, offset ident.Offset, bytes int64) Piece {
	return Piece{Start{ident.TopicPartition{Index: partition}, offset}, bytes}
}

func TestLayoutSharesRecordsUnlessTheDownloadWouldGrow(t *testing.T) {
	first := []Piece{piece(0, 0, 1000), piece(1, 0, 1000), piece(2, 0, 50)}
	for name, c := range map[string]struct {
		second   []Piece
		size     int64
		download Range
	}{
		"the same in another order": {[]Piece{first[2], first[0], first[1]}, 2050, Range{0, 2050}},
		"a prefix":                  {[]Piece{piece(1, 0, 400)}, 2050, Range{1000, 400}},
		"a little more":             {[]Piece{first[0], first[1], piece(2, 0, 60)}, 2110, Range{0, 2110}},
		"a later offset":            {[]Piece{piece(0, 7, 1000)}, 3050, Range{2050, 1000}},
		"distant pieces":            {[]Piece{first[0], first[2]}, 3100, Range{2050, 1050}},
	} {
		var l Layout
		l.Add(first)
		if _, download := l.Add(c.second); download != c.download || l.Size() != c.size {
			t.Errorf("%s: downloads %v of %d bytes, want %v of %d", name, download, l.Size(), c.download, c.size)
		}
	}
}

func TestEveryResponseFindsItsRecordsInTheObject(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	recordsOf := func(p Piece) []byte {
		records := make([]byte, p.Bytes)
		_, _ = rand.NewChaCha8([32]byte{byte(p.Start.Partition.Index), byte(p.Start.Offset)}).Read(records)
		return records
	}
	for range 500 {
		var l Layout
		var object []byte
		for range 1 + random.IntN(5) {
			var pieces []Piece
			for _, index := range random.Perm(6)[:1+random.IntN(6)] {
				pieces = append(pieces, piece(int32(index), ident.Offset(random.IntN(8)/7), 100+int64(random.IntN(3))))
			}
			places, download := l.Add(pieces)
			var want [][]byte
			for i, p := range pieces {
				if want = append(want, recordsOf(p)); places[i].At >= int64(len(object)) {
					object = append(object, want[i]...)
				}
			}
			all := slices.Concat(want...)
			reference := Reference{Download: download, Checksum: UpdateChecksum(0, all)}
			got, err := reference.Split(object[download.At:download.End()], places)
			if err != nil || !slices.EqualFunc(got, want, bytes.Equal) || l.Size() != int64(len(object)) || download.Bytes > int64(len(all))*9/8 {
				t.Fatalf("%v is at %v in %v of %d bytes: %v", pieces, places, download, len(object), err)
			}
		}
	}
}

func TestSplitRejectsWhatTheLeaderDidNotSend(t *testing.T) {
	reference := Reference{Download: Range{10, 4}, Checksum: UpdateChecksum(0, []byte("abcd"))}
	for name, c := range map[string]struct {
		downloaded string
		place      Range
	}{
		"a wrong bit": {"abce", Range{10, 4}}, "too short": {"abc", Range{10, 4}}, "before the download": {"abcd", Range{9, 4}},
		"far behind it": {"abcd", Range{1 << 62, 1 << 62}}, "a negative length": {"abcd", Range{10, -1}},
	} {
		if records, err := reference.Split([]byte(c.downloaded), []Range{c.place}); err == nil {
			t.Errorf("%s: got %q", name, records)
		}
	}
}

func TestBreakerPausesLongerUntilTheStoreRecovers(t *testing.T) {
	var b Breaker
	var now ident.Instant
	fail := func(wantPause time.Duration) {
		t.Helper()
		began := now
		now = now.Add(Timeout)
		b.Failed(began, now)
		b.Failed(began.Add(Interval), now.Add(Interval)) // was in flight too
		now = now.Add(wantPause)
		if b.Allows(now-1) || !b.Allows(now) {
			t.Fatalf("%+v at %v, want a pause of %v", b, now, wantPause)
		}
	}
	for _, millis := range []int{500, 1000, 2000, 4000, 8000, 16_000, 32_000, 32_000} {
		fail(time.Duration(millis) * time.Millisecond)
	}
	now = now.Add(forgetAfter + 1)
	fail(firstPause)
}

func TestBacklogGoesDirectUntilItIsDrained(t *testing.T) {
	var b Backlog
	for _, step := range []struct {
		millis                 int
		leavesRecords, keepsUp bool
	}{{5000, true, true}, {6000, true, true}, {6001, true, false}, {9000, true, false}, {9010, false, true}, {20_000, true, true}} {
		if got := b.Responded(ident.Instant(time.Duration(step.millis)*time.Millisecond), step.leavesRecords); got != step.keepsUp {
			t.Errorf("at %d ms, keeps up: %t", step.millis, got)
		}
	}
}

func TestObjectsExpire(t *testing.T) {
	const self, nowMs = 1, 1_000_000
	for key, want := range map[string]bool{
		Key(self, nowMs-5000, 1): false, Key(self, nowMs-5001, 1): true, Key(self, nowMs+5001, 1): true,
		Key(2, nowMs-60_000, 1): false, Key(2, nowMs-60_001, 1): true, Key(2, nowMs+60_001, 1): true,
		"relay/notes.txt": false, "relay/1-2-3/cluster-id": false, "topics/1-2-3": false,
	} {
		if Expired(key, self, nowMs) != want {
			t.Errorf("%s expires: %t", key, !want)
		}
	}
}

func TestOnlyAnEligibleFollowerInAnotherZoneRelays(t *testing.T) {
	eligible := Follower{HasBucket: true, LagTimeMax: MinLagTime, Rack: "a", LeaderRack: "b"}
	if !eligible.Relays() {
		t.Fatal(eligible.Obstacle())
	}
	for remedy, change := range map[string]func(*Follower){
		"spec.tieredStorage": func(f *Follower) { f.HasBucket = false },
		"spec.rack":          func(f *Follower) { f.LeaderRack = "" },
		"replicaLagTimeMax":  func(f *Follower) { f.LagTimeMax-- },
		"flush.messages":     func(f *Follower) { f.Flushes = true },
		"":                   func(f *Follower) { f.Rack = f.LeaderRack },
	} {
		f := eligible
		if change(&f); f.Relays() || !strings.Contains(f.Obstacle(), remedy) || (remedy == "") != (f.Obstacle() == "") {
			t.Errorf("%+v relays: %t, obstacle %q, want %q", f, f.Relays(), f.Obstacle(), remedy)
		}
	}
}
