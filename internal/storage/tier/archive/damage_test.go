package archive

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// These tests damage the bucket, which the simulator's invariants forbid.

// leader is the only replica of a partition. Each of its batches gets an object of its own.
type leader struct {
	*Archiver
	t       *testing.T
	disk    vfs.FS
	store   *storetest.Memory
	stores  Stores
	replica *exec.Partition
	policy  Policy
	now     Time
	// skipped has the losses that a restore has recorded.
	skipped []string
	// fullAt, unless 0, is the log end at which the disk is full.
	fullAt ident.Offset
}

func (l *leader) admit(int) bool { return l.fullAt == 0 || l.replica.Log().EndOffset() < l.fullAt }

func (*leader) Broker(ident.NodeID) (replication.Broker, bool) { return replication.Broker{}, true }

func (l *leader) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// newLeader restores from a source, unless that is nil.
func newLeader(t *testing.T, tiered bool, source *leader) *leader {
	l := &leader{t: t, disk: vfs.NewMem(), store: storetest.NewMemory(time.Now), policy: Policy{Backup: true, Retention: log.Limits{Ms: -1, Bytes: -1}}}
	l.stores.Own = l.store
	var err error
	l.replica, _, err = exec.OpenPartition(exec.PartitionConfig{FS: l.disk, Dir: "/p", Cluster: l, Admit: l.admit})
	l.must(err)
	l.replica.Tiers().Configure(0, exec.Tiering{Enabled: tiered, HoldRecovering: true})
	if source == nil {
		l.elect(0, false)
	} else {
		l.stores.Source, l.policy.Restore = source.store, &Restore{FirstEpoch: 10}
		l.elect(10, true)
	}
	return l
}

func (l *leader) elect(epoch ident.Epoch, recovering bool) {
	l.replica.ApplyMetadata(0, replication.MetadataChanged{
		Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}, MinISR: 1, LeaderEpoch: epoch, PartitionEpoch: int32(epoch), Recovering: recovering,
	})
	l.Archiver = New(Options{LeaderEpoch: epoch, Stores: l.stores, ObjectBytes: 1, Warn: func(message string) { l.t.Log(message) },
		Topic: "t", Skipped: func(_ context.Context, r layout.Range) error {
			l.skipped = append(l.skipped, Describe("t", 0, r))
			return nil
		},
		Replica: func(f func(exec.Archive) error) error { a, _ := l.replica.AsArchive(0, epoch); return f(a) }})
}

// settle lets some time pass, and works until the archiver is idle or backs off.
func (l *leader) settle(after time.Duration) {
	l.now = Time{l.now.Monotonic.Add(after), l.now.WallMillis + after.Milliseconds(), l.now.UncertainMillis}
	for range 500 {
		work := l.Poll(l.now, l.policy)
		if work == Idle {
			return
		}
		_ = l.Step(context.Background(), l.now, l.policy, work) // Status reports it.
	}
	l.t.Fatalf("the archiver does not become idle: %+v", l.Status())
}

// write appends a record for each letter, in a transaction if it is upper case. A '+' commits, and a '-' aborts.
func (l *leader) write(script string) *leader {
	for i, c := range script {
		b := batch.NewBuilder(0, 0, 1).Append(nil, []byte{byte(c)})
		switch {
		case c == '+' || c == '-':
			l.replica.ProduceMarker(0, 1, replication.Produce{Acks: 1}, batch.Marker{ProducerID: 7, Commit: c == '+'})
			continue
		case c < 'a':
			b.Producer(7, 0, int32(i)).Transactional()
		}
		l.replica.ProduceAsCoordinator(0, replication.Produce{Acks: 1}, b.Build())
	}
	l.settle(time.Second)
	return l
}

// lose deletes the nth object with a prefix.
func (l *leader) lose(prefix string, n int) {
	keys := slices.DeleteFunc(l.store.Keys(), func(key string) bool { return !strings.HasPrefix(key, prefix) })
	l.must(l.store.Delete(context.Background(), keys[n]))
}

// corrupt changes the value of a local record. All batches must have the same size.
func (l *leader) corrupt(offset int64) {
	local := l.replica.Log()
	segment, err := l.disk.OpenFile("/p/00000000000000000000.log", os.O_RDWR, 0)
	l.must(err)
	_, err = segment.WriteAt([]byte{0xff}, local.Size()/int64(local.EndOffset())*(offset+1)-2)
	l.must(errors.Join(err, segment.Close()))
}

// scrub marks the corrupt records.
func (l *leader) scrub() {
	l.replica.Log().SuspectOffset(0)
	for scrub := l.replica.Scrubber().Begin(1 << 20); scrub != nil; scrub = l.replica.Scrubber().Begin(1 << 20) {
		l.replica.Scrubber().End(0, scrub, scrub.Run())
	}
}

// committed returns the local records that a read_committed consumer receives.
func (l *leader) committed() (values string) {
	local := l.replica.Log()
	chunk, err := local.Read(0, 1<<20, l.replica.LastStableOffset(), true)
	l.must(err)
	defer chunk.Release()
	rest, err := chunk.AppendTo(nil)
	l.must(err)
	for len(rest) > 0 {
		one, after, h, err := batch.Next(rest)
		l.must(err)
		aborts, _, err := local.Aborts(h.BaseOffset, h.NextOffset(), 10)
		l.must(err)
		for record, err := range batch.Records(one) {
			l.must(err)
			if !h.IsControl() && (!h.IsTransactional() || len(aborts) == 0) {
				values += string(record.Value)
			}
		}
		rest = after
	}
	return values
}

func (l *leader) expectProblem(reason string) {
	l.t.Helper()
	if s := l.Status(); s.Problem.Reason != reason || reason != "" && s.OverdueAt > l.now.Monotonic {
		l.t.Fatalf("got %+v, want the problem %q", s, reason)
	}
}

func TestRestoreSkipsLostRecordsOnlyWithConsentAndExposesNoAbortedOne(t *testing.T) {
	const script = "aB-C+de"
	for name, test := range map[string]struct {
		prefix string
		n      int
		want   string
		end    ident.Offset
	}{
		"an abort marker": {layout.DataDir, 2, "aCde", 7},
		"the last record": {layout.DataDir, 6, "aCd", 7},
		"the manifest":    {layout.ManifestsDir, 0, "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			source := newLeader(t, false, nil).write(script)
			source.lose(test.prefix, test.n)
			l := newLeader(t, false, source)
			l.settle(time.Second)
			l.expectProblem(nodeapi.BackupInvalid)
			l.policy.SkipInvalid = true
			l.settle(time.Minute)
			l.expectProblem("")
			if got, end := l.committed(), l.replica.Log().EndOffset(); got != test.want || end != test.end {
				t.Errorf("restored %q up to offset %d, want %q up to %d", got, end, test.want, test.end)
			}
		})
	}
}

// A later restore inherits a loss only while the manifest starts below its end.
func TestRetentionDoesNotPassSkippedRecordsEarly(t *testing.T) {
	source := newLeader(t, false, nil).write("a")
	source.lose(layout.DataDir, 0)
	l := newLeader(t, false, source)
	l.policy.SkipInvalid = true
	l.settle(time.Minute)
	l.elect(11, false)
	l.settle(time.Minute)
	_, _, err := l.replica.Maintenance().DeleteOldSegments(0, l.now.WallMillis, log.Limits{Ms: time.Minute.Milliseconds(), Bytes: -1})
	l.must(err)
	if l.settle(time.Minute); l.manifest.Start != 0 || l.manifest.End != 1 {
		t.Errorf("the manifest starts at %d and ends at %d, want 0 and 1", l.manifest.Start, l.manifest.End)
	}
}

func TestTieredPartitionWithoutAManifestIsNotRestoredAsEmpty(t *testing.T) {
	source := newLeader(t, true, nil).write("ab")
	source.lose(layout.ManifestsDir, 0)
	l := newLeader(t, true, source)
	l.settle(time.Second)
	l.expectProblem(nodeapi.BackupInvalid)
}

// A position without epochs would win an election against the longer logs that continue it.
func TestPositionHasTheEpochsOfRecordsThatOnlyTheBucketHas(t *testing.T) {
	l := newLeader(t, true, newLeader(t, true, nil).write("ab"))
	l.settle(time.Second)
	if p := l.replica.Position(); p.End != 2 || p.LastEpoch() != 0 || l.replica.Log().StartOffset() != 2 {
		t.Errorf("got %+v, with local records from offset %d", p, l.replica.Log().StartOffset())
	}
}

func TestSweepUploadsALostBackupAgain(t *testing.T) {
	source := newLeader(t, false, nil).write("abc")
	source.lose(layout.DataDir, 1)
	source.settle(sweepDelay)
	l := newLeader(t, false, source)
	if l.settle(time.Second); l.committed() != "abc" {
		t.Errorf("restored %q: %+v", l.committed(), l.Status())
	}
}

func TestBackupKeepsItsOtherObjectsUntilItIsUploadedAgain(t *testing.T) {
	source := newLeader(t, false, nil).write("abc")
	source.lose(layout.DataDir, 1)
	source.policy.CopyDisabled = true
	source.settle(sweepDelay)
	source.settle(recheckInterval)
	source.expectProblem(nodeapi.ManifestInvalid)
	if source.Status().CompleteAtMs == source.now.WallMillis {
		t.Error("the recovery point advances although an object is missing")
	}
	l := newLeader(t, false, source)
	l.settle(time.Second)
	l.expectProblem(nodeapi.BackupInvalid)
	l.policy.SkipInvalid = true
	if l.settle(time.Minute); l.committed() != "ac" {
		t.Errorf("restored %q", l.committed())
	}
	source.policy.CopyDisabled = false
	source.settle(time.Second)
	source.expectProblem("")
}

func TestCorruptLogDoesNotReplaceALongerBackup(t *testing.T) {
	source := newLeader(t, false, nil).write("abcd")
	source.corrupt(2)
	source.lose(layout.DataDir, 1)
	source.settle(sweepDelay)
	source.scrub()
	source.settle(recheckInterval)
	source.write("e").expectProblem(nodeapi.ManifestInvalid)

	l := newLeader(t, false, source)
	l.policy.SkipInvalid = true
	if l.settle(time.Second); l.committed() != "acde" {
		t.Errorf("restored %q: %+v", l.committed(), l.Status())
	}
}

func TestRestoredLogThatWasEmptiedIsNotDownloadedAgain(t *testing.T) {
	l := newLeader(t, false, newLeader(t, false, nil).write("ab"))
	l.settle(time.Second)
	l.write("cd").replica.DeleteRecords(0, replication.DeleteRecords{Before: 4})
	l.elect(11, true)
	l.settle(time.Second)
	l.expectProblem("")
	if start, end := l.replica.StartOffset(), l.replica.Log().EndOffset(); start != 4 || end != 4 {
		t.Errorf("the log has the offsets from %d to %d", start, end)
	}
}

func TestPartialDownloadIsDiscardedWhenTheSourceHasLostItsRecords(t *testing.T) {
	source := newLeader(t, false, nil).write("Abc+")
	source.lose(layout.DataDir, 2)
	l := newLeader(t, false, source)
	l.settle(time.Second)
	l.expectProblem(nodeapi.BackupInvalid)
	l.o.Stores.Source = newLeader(t, false, nil).write("").store
	l.settle(time.Minute)
	l.expectProblem("")
	if end := l.replica.Log().EndOffset(); end != 0 {
		t.Errorf("the log ends at %d", end)
	}
}

func TestDownloadWaitsOnAFullDiskAndSkipsNothing(t *testing.T) {
	l := newLeader(t, false, newLeader(t, false, nil).write("abcd"))
	l.policy.SkipInvalid, l.fullAt = true, 2
	l.settle(time.Second)
	if end, problem := l.replica.Log().EndOffset(), l.Status().Problem; end != 2 || !strings.Contains(problem.Message, "disk is full") {
		t.Fatalf("the log ends at %d, want 2: %+v", end, problem)
	}
	l.fullAt = 1 // A retry that started over would now end at 1.
	l.settle(time.Minute)
	if end := l.replica.Log().EndOffset(); end != 2 {
		t.Fatalf("after a retry, the log ends at %d, want 2", end)
	}
	l.fullAt = 0
	l.settle(time.Minute)
	if got := l.committed(); got != "abcd" || len(l.skipped) > 0 {
		t.Errorf("the log has %q, and the restore has skipped %v", got, l.skipped)
	}
}

func TestDownloadOutlastsTheUploadsOfALiveSource(t *testing.T) {
	source := newLeader(t, false, nil).write("ab")
	l := newLeader(t, false, source)
	source.o.ObjectBytes, l.o.ObjectBytes = 1<<20, 1<<20
	l.policy.Restore.Rewrite = func(_ context.Context, batches []byte) ([]byte, error) {
		source.write("x")
		return batches, nil
	}
	if l.settle(time.Second); l.committed() != "ab" {
		t.Errorf("restored %q: %+v", l.committed(), l.Status())
	}
	l.expectProblem("")
}

func TestSweepReportsALostTieredObjectUntilItIsDeleted(t *testing.T) {
	l := newLeader(t, true, nil).write("abc").evict()
	l.lose(layout.DataDir, 1)
	l.settle(sweepDelay)
	l.expectProblem(nodeapi.ManifestInvalid)
	if l.settle(time.Second); l.Status().CompleteAtMs != l.now.WallMillis {
		t.Error("a loss that no backup can repair has stopped the recovery point")
	}
	l.replica.DeleteRecords(0, replication.DeleteRecords{Before: 2})
	l.settle(recheckInterval)
	l.expectProblem("")
}
