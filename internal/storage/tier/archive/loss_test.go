package archive

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// evict drops all uploaded records, as disk pressure does.
func (l *leader) evict() *leader {
	l.replica.Tiers().Evict(0, 0, log.Limits{Ms: -1})
	return l
}

// readRemote reads an offset from the bucket, as a consumer does.
func (l *leader) readRemote(offset ident.Offset) error {
	history, _ := l.History()
	_, _, _, err := history.Read(l.t.Context(), layout.Selection{From: offset, Below: history.End, MinOne: true})
	l.Suspect(err)
	return err
}

func (l *leader) expectMissing(want ...layout.Range) {
	l.t.Helper()
	if got := l.Status().Missing; !slices.Equal(got, want) {
		l.t.Fatalf("got the missing %v, want %v", got, want)
	}
}

var bucketFaults = map[string]func(*leader){
	"missing object":   func(l *leader) { l.lose(layout.DataDir, 1) },
	"truncated object": func(l *leader) { l.must(put(l.t.Context(), l.store, l.manifest.Extents[1].Key(), []byte("x"))) },
	"missing manifest": func(l *leader) { l.lose(layout.ManifestsDir, 0) },
	"corrupt manifest": func(l *leader) { l.store.Corrupt(layout.ManifestKey(l.sequence), 40) },
}

func TestSweepRepairsAnIdlePartition(t *testing.T) {
	for name, fault := range bucketFaults {
		t.Run(name, func(t *testing.T) {
			for _, tiered := range []bool{false, true} {
				l := newLeader(t, tiered, nil).write("abc")
				fault(l)
				l.settle(sweepDelay)
				l.expectProblem("")
				l.expectRestored("abc")
			}
		})
	}
}

func TestLeaderRepairsAnUnnoticedLossBeforeItEvicts(t *testing.T) {
	for name, fault := range bucketFaults {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, true, nil).write("abc")
			fault(l)
			for range 3 {
				l.replica.Tiers().EvictConfirmed(0, 0, log.Limits{Ms: -1})
				l.settle(time.Second)
			}
			if start := l.replica.Log().StartOffset(); start != 3 {
				t.Errorf("the local log starts at %d", start)
			}
			l.expectRestored("abc")
		})
	}
}

func TestLocalPartOfALostObjectIsUploadedAgain(t *testing.T) {
	l := newLeader(t, true, nil)
	l.o.ObjectBytes = DefaultObjectBytes
	l.must(l.write("ab").replica.Log().Roll())
	l.write("cd").replica.Tiers().Evict(0, 0, log.Limits{Ms: -1, Bytes: 1})
	l.lose(layout.DataDir, 0)
	l.settle(sweepDelay)
	l.expectMissing(layout.Range{From: 0, Below: 2})
	l.must(l.readRemote(2))
}

func TestLocalPartOfALostPageIsUploadedAgain(t *testing.T) {
	const evicted = layout.PageExtents + 10
	l := newLeader(t, true, nil).write(strings.Repeat("a", evicted)).evict().write(strings.Repeat("b", evicted))
	page, size := l.manifest.Extents[layout.PageExtents], l.manifest.Bytes()
	intact, err := objstore.Read(t.Context(), l.store, page.Key(), layout.MaxPageBytes)
	l.must(err)
	l.must(l.store.Delete(t.Context(), page.Key()))
	l.settle(sweepDelay)
	l.expectMissing(layout.Range{From: page.Base, Below: evicted})
	if start := l.evict().replica.Log().StartOffset(); start != 2*evicted || l.manifest.Bytes() != size {
		t.Errorf("the local log starts at %d, and the manifest counts %d of %d bytes", start, l.manifest.Bytes(), size)
	}
	l.must(put(t.Context(), l.store, page.Key(), intact))
	l.settle(recheckInterval)
	l.expectMissing()
	l.expectRestored(strings.Repeat("a", evicted) + strings.Repeat("b", evicted))
}

func TestFailedReadIsReportedUntilTheObjectIsBack(t *testing.T) {
	l := newLeader(t, true, nil).write("abc").evict()
	key := l.manifest.Extents[1].Key()
	intact, err := objstore.Read(t.Context(), l.store, key, 1<<20)
	l.must(err)
	l.store.Corrupt(key, 30)
	if l.readRemote(1) == nil {
		t.Fatal("the read has succeeded")
	}
	for _, wait := range []time.Duration{time.Second, recheckInterval} {
		l.settle(wait)
		l.expectProblem(nodeapi.ManifestInvalid)
		l.expectMissing(layout.Range{From: 1, Below: 2})
	}
	l.elect(1, false)
	l.write("").expectMissing(layout.Range{From: 1, Below: 2})
	l.must(put(t.Context(), l.store, key, intact))
	l.settle(recheckInterval)
	l.expectMissing()
}

func TestRequestedPointFindsAnObjectThatWasPutBack(t *testing.T) {
	l := newLeader(t, true, nil).write("abc").evict()
	key := l.manifest.Extents[1].Key()
	intact, err := objstore.Read(t.Context(), l.store, key, 1<<20)
	l.must(err)
	l.store.Corrupt(key, 30)
	if l.readRemote(1) == nil {
		t.Fatal("the read has succeeded")
	}
	l.settle(time.Second)
	l.must(put(t.Context(), l.store, key, intact))
	l.settle(time.Second)
	l.expectMissing(layout.Range{From: 1, Below: 2})

	l.policy.CompleteByMs = l.now.WallMillis + 1
	l.settle(time.Second)
	l.expectMissing()
	if completeAt := l.Status().CompleteAtMs; completeAt < l.policy.CompleteByMs {
		t.Errorf("the backup is complete up to %d, want %d", completeAt, l.policy.CompleteByMs)
	}
}

func TestNewLeaderWithoutAManifestKeepsItsRecords(t *testing.T) {
	l := newLeader(t, true, nil).write("ab").evict().write("cd")
	l.lose(layout.ManifestsDir, 0)
	l.elect(1, false)
	l.settle(time.Second)
	l.expectMissing(layout.Range{From: 0, Below: 4})
	if start := l.evict().replica.Log().StartOffset(); start != 2 {
		t.Errorf("the local log starts at %d", start)
	}
}

func TestObjectsOutlastTheLossOfTheirManifestAndTheVolume(t *testing.T) {
	old := newLeader(t, true, nil).write("ab")
	old.lose(layout.ManifestsDir, 0)
	old.replaceVolume().settle(sweepDelay)
	old.must(old.readRemote(0))
}
