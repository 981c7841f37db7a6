package archive

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/pkg/ident"
)

// afterLoss returns a partition that has backed up "abcd", lost all but the surviving records, and received "x" and "y" from 2 leaders.
func afterLoss(t *testing.T, surviving string) *leader {
	old := newLeader(t, false, nil)
	old.o.ObjectBytes = DefaultObjectBytes
	old.write("abcd")

	l := newLeader(t, false, nil).write(surviving)
	l.store, l.stores = old.store, old.stores
	for _, record := range []string{"x", "y"} {
		l.elect(l.o.LeaderEpoch+1, false)
		l.o.ObjectBytes = DefaultObjectBytes // Each upload replaces the last object.
		l.write(record)
	}
	return l
}

func (l *leader) expectRestored(want string) {
	l.t.Helper()
	restored := newLeader(l.t, false, l)
	restored.settle(time.Second)
	if got := restored.committed(); got != want {
		l.t.Errorf("restored %q, want %q", got, want)
	}
}

func TestSupersededManifestRestoresRecordsThatTheLogHasLost(t *testing.T) {
	for name, surviving := range map[string]string{"lost volume": "", "unclean election": "ab"} {
		t.Run(name, func(t *testing.T) {
			l := afterLoss(t, surviving)
			l.settle(keepDiscarded - time.Minute)
			l.expectRestored(surviving + "xy")

			// This is the procedure of docs/backup.md.
			saved, err := objstore.Read(t.Context(), l.store, layout.DataDir+l.manifest.Superseded, layout.MaxManifestBytes)
			l.must(err)
			l.must(l.store.Create(t.Context(), "manifests/01000000000000000000", saved))
			l.expectRestored("abcd")
		})
	}
}

func TestManifestIsNotReplacedUntilItIsSaved(t *testing.T) {
	old := newLeader(t, false, nil).write("abcd")
	l := newLeader(t, false, nil).write("ab")
	l.stores = old.stores
	old.store.Intercept = func(op storetest.Op, _ string, do func() error) error {
		if op == storetest.OpPut {
			return errors.New("quota exceeded")
		}
		return do()
	}
	l.elect(1, false)
	l.settle(time.Second)
	old.expectRestored("abcd")
	if history, known := l.History(); !known || history.End != 2 {
		t.Errorf("readers see %+v, want only the surviving records", history.Manifest)
	}
}

func TestSupersededManifestExpiresWithItsObjects(t *testing.T) {
	l := afterLoss(t, "ab")
	current := []string{l.manifest.Extents[0].Key(), layout.ManifestKey(l.sequence)}
	if keys := l.store.Keys(); len(keys) != len(current)+2 {
		t.Errorf("the bucket has %q, want only the superseded manifest and its object in addition to %q", keys, current)
	}
	l.settle(keepDiscarded)
	if keys := l.store.Keys(); !slices.Equal(keys, current) {
		t.Errorf("the bucket has %q, want %q", keys, current)
	}
}

func TestSupersededManifestOutlastsAnUncertainTime(t *testing.T) {
	l := afterLoss(t, "ab")
	kept := l.store.Keys()
	l.now.UncertainMillis = time.Hour.Milliseconds()
	l.settle(keepDiscarded)
	if keys := l.store.Keys(); !slices.Equal(keys, kept) {
		t.Errorf("the bucket has %q, want %q", keys, kept)
	}
}

func TestUploadedRecordsExpireOnlyByTimeThatHasCertainlyPassed(t *testing.T) {
	m := &layout.Manifest{End: 5, Extents: []layout.Extent{{End: 5, MaxTimestamp: 1000}}}
	p := Policy{Retention: log.Limits{Ms: 500, Bytes: -1}}
	for uncertainMs, want := range map[int64]ident.Offset{499: 5, 500: 0, 2000: 0} {
		if got := retainedFrom(Time{WallMillis: 2000, UncertainMillis: uncertainMs}, p, m, 0, nil); got != want {
			t.Errorf("uncertain by %d ms: the log starts at %d, want %d", uncertainMs, got, want)
		}
	}
}
