package archive

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// outgrow enables compaction, and pretends that the objects are much larger than the log.
func (l *leader) outgrow() {
	settings := l.replica.Log().Settings()
	settings.Compaction.Enabled = true
	l.must(l.replica.Log().SetSettings(settings))
	l.manifest.Extents[0].Bytes += 1 << 28
}

func (l *leader) expectUploaded(end ident.Offset, complete bool) {
	l.t.Helper()
	if s := l.Status(); s.UploadedEnd != end || (s.CompleteAtMs == l.now.WallMillis) != complete {
		l.t.Fatalf("got %+v at %d ms, want the end %d and complete=%t", s, l.now.WallMillis, end, complete)
	}
}

func TestCorruptionOfUploadedRecordsDoesNotStopUploads(t *testing.T) {
	for name, prepare := range map[string]func(*leader){"small object": func(*leader) {}, "outgrown objects": (*leader).outgrow} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, false, nil)
			l.o.ObjectBytes = DefaultObjectBytes
			l.write("abcd").corrupt(1)
			l.scrub()
			prepare(l)
			l.write("e").expectUploaded(5, true)
		})
	}
}

func TestTransactionThatWasOpenDuringCompactionDelaysOnlyItsOwnRecords(t *testing.T) {
	for _, stillCompacted := range []bool{true, false} {
		l := newLeader(t, false, nil).write("a")
		l.policy.CopyDisabled = true
		local := l.write("B+cD").replica.Log()
		settings := local.Settings()
		settings.Compaction.Enabled = stillCompacted
		l.must(local.SetSettings(settings))
		l.must(local.FollowCompaction(0, log.CompactionBasis{End: 5}))
		l.policy.CopyDisabled = false
		l.settle(time.Second)
		l.expectUploaded(4, false)
		l.expectRestored("aBc")
	}
}

func TestCompactedLogIsNotUploadedBeforeItsBasisIsCommitted(t *testing.T) {
	s := exec.ArchiveState{Stable: 4, HighWatermark: 4, CompactedBelow: 5, End: 6}
	c, p, m := newSchedule(), Policy{Backup: true}, &layout.Manifest{}
	c.observe(Time{}, p, s, m)
	if c.due(Time{}, p, s, m) {
		t.Error("an upload is due that would lack the key of offset 4")
	}
}

func TestUploadWaitsForUncommittedRecordsOnlyIfTheyCanCommit(t *testing.T) {
	for _, underMinISR := range []bool{false, true} {
		s := exec.ArchiveState{Tiered: true, Stable: 4, HighWatermark: 4, Sealed: 6, End: 6, UnderMinISR: underMinISR}
		c, p, m := newSchedule(), Policy{Interval: time.Minute}, &layout.Manifest{}
		c.observe(Time{}, p, s, m)
		if due := c.due(Time{}, p, s, m); due != underMinISR {
			t.Errorf("under min ISR: %t, but an upload is due: %t", underMinISR, due)
		}
	}
}

func TestRequestedPointGetsOneUploadAlthoughTheClockIsAhead(t *testing.T) {
	now := Time{Monotonic: 1, WallMillis: time.Hour.Milliseconds()}
	c, p, m := newSchedule(), Policy{Backup: true, Interval: time.Minute}, &layout.Manifest{}
	due := func(end ident.Offset) bool {
		s := exec.ArchiveState{Stable: end, HighWatermark: end, End: end}
		c.observe(now, p, s, m)
		return c.due(now, p, s, m)
	}
	if due(0) || due(1) {
		t.Fatal("an upload is due before the interval has passed")
	}
	if p.CompleteByMs = 1000; !due(1) {
		t.Fatal("the request causes no upload")
	}
	if m.End = 1; due(2) {
		t.Error("the request causes a second upload")
	}
}

func TestStrayBytesBetweenBatchesDoNotStopUploads(t *testing.T) {
	const segment = "/p/00000000000000000000.log"
	l := newLeader(t, false, nil)
	l.o.ObjectBytes = DefaultObjectBytes
	l.write("abcd")
	data, err := vfs.ReadFile(l.disk, segment)
	l.must(err)
	l.must(vfs.WriteFile(l.disk, segment, slices.Insert(data, len(data)/2, []byte("stray bytes")...), true))
	l.replica, _, err = exec.OpenPartition(exec.PartitionConfig{FS: l.disk, Dir: "/p", Cluster: l, Log: log.Config{RecoveryPoint: 4}})
	l.must(err)
	l.elect(1, false)
	l.o.ObjectBytes = DefaultObjectBytes
	l.write("e").expectUploaded(5, true)
	l.expectRestored("abcde")
}

func TestCorruptionOfPendingRecordsStopsTheRecoveryPoint(t *testing.T) {
	l := newLeader(t, false, nil)
	l.o.ObjectBytes, l.policy.Interval = DefaultObjectBytes, time.Minute
	l.write("ab").write("cd").corrupt(2)
	l.scrub()
	l.settle(time.Minute)
	l.expectUploaded(2, false)
	l.settle(errorPatience)
	l.expectProblem(nodeapi.CorruptRecords)
}

func TestReplacementMayHaveMoreAbortsThanFitAnIndex(t *testing.T) {
	if testing.Short() {
		t.Skip("appends 400,000 batches")
	}
	const aborts = 2 * maxAborts
	l := newLeader(t, false, nil)
	l.o.ObjectBytes = DefaultObjectBytes
	l.write(strings.Repeat("A-", aborts)).outgrow()
	l.write("b").expectUploaded(2*aborts+1, true)
	if remote, local := l.Status().RemoteBytes, l.replica.Log().Size(); remote != local {
		t.Errorf("the objects have %d bytes, and the log has %d", remote, local)
	}
}

func TestWriteOnceBucketDelaysOnlyTheSweep(t *testing.T) {
	l := newLeader(t, false, nil)
	l.o.ObjectBytes = DefaultObjectBytes
	l.store.Intercept = l.store.WriteOnce
	l.write("a").write("b").settle(2 * sweepDelay)
	l.expectProblem("")
	l.expectUploaded(2, true)
	l.store.Intercept = nil
	l.settle(DeniedSweepInterval)
	if keys := l.store.Keys(); len(keys) != 2 {
		t.Errorf("got %v, want a manifest and its object", keys)
	}
}
