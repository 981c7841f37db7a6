package archive

import (
	"fmt"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

// uploadedWithout returns a partition whose bucket has 2 records, the first of which is transactional, but no marker.
func uploadedWithout(t *testing.T, tiered bool, marker string) *leader {
	l := newLeader(t, tiered, nil).write("")
	l.policy.Interval = time.Hour
	l.must(l.write("Ab").replica.Log().Roll())
	l.write(marker).expectUploaded(2, false)
	return l
}

// replaceVolume returns the next leader of a tiered partition, which has started with an empty log.
func (l *leader) replaceVolume() *leader {
	next := newLeader(l.t, true, nil)
	next.store, next.stores = l.store, l.stores
	next.elect(l.o.LeaderEpoch+1, true)
	next.settle(time.Second)
	return next
}

// expectMarker checks the log's last batch.
func (l *leader) expectMarker(offset ident.Offset, want string) {
	l.t.Helper()
	chunk, err := l.replica.Log().Read(offset, 1<<20, l.replica.LastStableOffset(), true)
	l.must(err)
	defer chunk.Release()
	raw, err := chunk.AppendTo(nil)
	l.must(err)
	one, rest, h, err := batch.Next(raw)
	l.must(err)
	marker, ok, err := batch.ParseMarker(one, h)
	if !ok || len(rest) > 0 || marker.ProducerID != 7 || marker.Commit != (want == "+") {
		l.t.Fatalf("got %+v, %v and %d more bytes, want the marker %s", marker, err, len(rest), want)
	}
}

func TestLogThatContinuesTheBucketRepeatsItsMarkers(t *testing.T) {
	for _, marker := range []string{"+", "-"} {
		t.Run("lost volume"+marker, func(t *testing.T) {
			uploadedWithout(t, true, marker).replaceVolume().expectMarker(2, marker)
		})
		t.Run("unclean election"+marker, func(t *testing.T) {
			l := newLeader(t, true, nil).write("Ab")
			l.stores = uploadedWithout(t, true, marker).stores
			l.elect(1, true)
			l.write("").expectMarker(2, marker)
		})
		t.Run("restore"+marker, func(t *testing.T) {
			newLeader(t, true, uploadedWithout(t, true, marker)).write("").expectMarker(2, marker)
		})
		t.Run("manifest of 0.3.0"+marker, func(t *testing.T) {
			l := newLeader(t, true, nil).write("")
			l.policy.Interval = time.Hour
			l.must(l.write("aB").replica.Log().Roll())
			m := *l.write(marker).manifest
			m.Open = nil
			l.must(writeManifest(t.Context(), l.store, l.sequence+1, &m))
			l.replaceVolume().expectMarker(2, marker)
		})
	}
}

func TestRestoredMirrorContinuesWithTheMarkerOfItsSource(t *testing.T) {
	for _, tiered := range []bool{false, true} {
		t.Run(fmt.Sprint("tiered=", tiered), func(t *testing.T) {
			l := newLeader(t, tiered, uploadedWithout(t, tiered, "-"))
			l.replica.Mirror().SetState(mirrorlink.Copying)
			mirror, leads := l.write("").replica.AsMirror(0, l.o.LeaderEpoch)
			if s := mirror.State(); !leads || s.End != 2 || s.OpenTransactions != 1 || s.FirstOpen != 0 {
				t.Fatalf("got %+v, want the transaction to be open at the end of the backup", s)
			}
		})
	}
}

func TestPromotionKeepsTheOutcomeThatConsumersGetFromTheBucket(t *testing.T) {
	for _, marker := range []string{"+", "-"} {
		l := newLeader(t, true, uploadedWithout(t, true, marker))
		l.replica.Mirror().SetState(mirrorlink.Copying)
		l.write("").replica.Mirror().SetState(mirrorlink.Closing)
		l.elect(11, false)
		mirror, _ := l.replica.AsMirror(0, 11)
		if mirror.AbortTransactions(1) == nil {
			t.Fatal("the transaction has ended before the manifest was read")
		}
		l.settle(time.Second)
		l.must(mirror.AbortTransactions(1))
		l.expectMarker(2, marker)
	}
}

func TestBackupFollowsTheOutcomeInALogThatHasLostTheMarker(t *testing.T) {
	l := newLeader(t, false, nil).write("aB")
	l.stores = newLeader(t, false, nil).write("aB+c").stores
	l.elect(1, false)
	history, _ := l.write("-").History()
	_, _, aborts, err := history.Read(t.Context(), layout.Selection{From: 1, Below: 2, MinOne: true})
	if err != nil || len(aborts) != 1 {
		t.Errorf("got the aborts %v, %v", aborts, err)
	}
}

// In a failback, the source has aborted a transaction that this log had committed.
func TestResyncKeepsNoUploadedRecordOfACutTransaction(t *testing.T) {
	for name, test := range map[string]struct {
		before, after string
		cut, want     ident.Offset
	}{
		"within":          {"aBcD", "+e", 3, 1},
		"at the marker":   {"aBcD", "+e", 4, 1},
		"at the start":    {"Ab", "+c", 2, 0},
		"before":          {"abC", "+d", 1, 1},
		"no transactions": {"ab", "cd", 3, 3},
	} {
		t.Run(name, func(t *testing.T) {
			for _, objectBytes := range []int64{1, DefaultObjectBytes} {
				l := newLeader(t, true, nil)
				l.o.ObjectBytes = objectBytes
				l.write(test.before).write(test.after).evict().replica.Mirror().SetState(mirrorlink.Discarding)
				l.elect(1, false)
				mirror, _ := l.write("").replica.AsMirror(0, 1)
				l.must(mirror.Reposition(test.cut, false))
				l.write("").expectUploaded(test.want, true)
			}
		})
	}
}

func TestUploadDerivesTheOpenTransactionsThatAManifestDoesNotList(t *testing.T) {
	l := newLeader(t, true, nil).write("")
	l.policy.Interval, l.policy.CopyDisabled = time.Hour, true
	l.must(l.write("A").replica.Log().Roll())
	l.must(l.write("b").replica.Log().Roll())
	l.write("+")
	l.o.ObjectBytes, l.policy.CopyDisabled = 1, false
	l.must(l.upload(t.Context(), l.now, l.policy))
	l.manifest.Open = nil
	l.write("").expectUploaded(2, false)
	l.replaceVolume().expectMarker(2, "+")
}
