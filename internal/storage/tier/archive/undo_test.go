package archive

import (
	"fmt"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// undo elects the leader again after an undone deletion, with the backup of another replica of the partition.
func (l *leader) undo(backup *leader) *leader {
	l.store, l.stores = backup.store, backup.stores
	l.policy.Undo = &Undo{FirstEpoch: 5, Committed: func(int64) bool { return true }}
	l.elect(5, true)
	l.settle(time.Second)
	return l
}

func TestUndoneLeaderHasWhatEitherItsReplicaOrTheBackupHas(t *testing.T) {
	for name, c := range map[string]struct{ replica, backup, want string }{
		"no replica":                    {"", "aB-C+d", "aCdz"},
		"behind the backup":             {"ab", "abcd", "abcdz"},
		"ahead of the backup":           {"abcd", "ab", "abcdz"},
		"the backup has the abort":      {"aB", "aB-c", "acz"},
		"open at the deletion":          {"abC", "a", "abCz"},
		"neither has any record":        {"", "", "z"},
		"the backup has only the abort": {"aB", "aB-", "az"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, false, nil).write(c.replica).undo(newLeader(t, false, nil).write(c.backup)).write("z")
			if got := l.committed(); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			l.expectProblem("")
			l.expectRestored(c.want)
		})
	}
}

func TestUndoReplacesRecordsThatWereNeverCommitted(t *testing.T) {
	backup := newLeader(t, false, nil).write("a")
	backup.elect(1, false)
	if got := newLeader(t, false, nil).write("axy").undo(backup.write("bcd")).committed(); got != "abcd" {
		t.Errorf("got %q", got)
	}
}

func TestUndoWaitsForACorruptBackupOrForConsent(t *testing.T) {
	for _, c := range []struct {
		part string
		n    int
		want string
	}{{layout.Records, 2, "abd"}, {layout.ManifestsDir, 0, "ab"}} {
		backup := newLeader(t, false, nil).write("abcd")
		backup.spoil(c.part, c.n, false)
		l := newLeader(t, false, nil).write("ab").undo(backup)
		l.expectProblem(nodeapi.BackupInvalid)
		l.policy.SkipInvalid = true
		l.settle(maxBackoff)
		if got := l.committed(); got != c.want || l.Status().Restoring {
			t.Errorf("with a corrupt %s: got %q and %+v, want %q", c.part, got, l.Status(), c.want)
		}
	}
}

// staleAndBackup returns a replica with "ab" and 2 uncommitted records, and a leader that has uploaded "abcd".
func staleAndBackup(t *testing.T, tiered bool) (stale, backup *leader) {
	backup = newLeader(t, tiered, nil).write("ab")
	backup.elect(1, false)
	return newLeader(t, tiered, nil).write("abxy"), backup.write("cd")
}

func TestStaleLeaderKeepsTheRecordsThatTheBucketHasLost(t *testing.T) {
	for variant := range 8 {
		tiered, remove, consent := variant&1 > 0, variant&2 > 0, variant&4 > 0
		t.Run(fmt.Sprintf("tiered=%t,removed=%t,consent=%t", tiered, remove, consent), func(t *testing.T) {
			l, backup := staleAndBackup(t, tiered)
			backup.spoil(layout.Records, 1, remove)
			l.policy.SkipInvalid = consent
			if got := l.undo(backup).write("z").committed(); got != "abcdz" {
				t.Errorf("got %q and %+v", got, l.Status())
			}
		})
	}
}

func TestStaleLeaderThatIsKeptDropsTheRecordsThatWereDeleted(t *testing.T) {
	l, backup := staleAndBackup(t, false)
	backup.spoil(layout.Records, 1, false)
	backup.must(backup.o.Replica(func(r exec.Archive) error { r.DeleteBelow(1); return nil }))
	backup.settle(time.Minute)
	l.undo(backup)
	if local := l.replica.Log(); local.StartOffset() != 1 || local.EndOffset() != 4 || l.Status().Restoring {
		t.Errorf("the log has the offsets from %d up to %d: %+v", local.StartOffset(), local.EndOffset(), l.Status())
	}
}

func TestUndoKeepsACompactedReplicaUntilTheWholeBackupIsIntact(t *testing.T) {
	for _, c := range []struct {
		corrupt int
		consent bool
		want    string
	}{{0, false, "abcd"}, {0, true, "abcd"}, {2, false, "abcd"}, {2, true, "abd"}} {
		l, backup := newLeader(t, false, nil).write("ab"), newLeader(t, false, nil).write("abcd")
		settings := l.replica.Log().Settings()
		settings.Compaction.Enabled = true
		l.must(l.replica.Log().SetSettings(settings))
		repair := backup.spoil(layout.Records, c.corrupt, false)
		l.undo(backup).expectProblem(nodeapi.BackupInvalid)
		if end := l.replica.Log().EndOffset(); end != 2 {
			t.Fatalf("%+v: the waiting replica ends at offset %d", c, end)
		}
		if l.policy.SkipInvalid = c.consent; !c.consent {
			repair()
		}
		if l.settle(maxBackoff); l.committed() != c.want {
			t.Errorf("%+v: got %q", c, l.committed())
		}
	}
}

// The partition has no leader until the verification ends, so it must not wait for a response per block.
func TestStaleLeaderVerifiesAnObjectWithOneRequestForItsBlocks(t *testing.T) {
	const blocks = 4
	backup := newLeader(t, false, nil)
	backup.o.ObjectBytes = DefaultObjectBytes
	for range blocks {
		backup.replica.ProduceAsCoordinator(0, replication.Produce{Acks: 1},
			batch.NewBuilder(0, 0, 1).Append(nil, make([]byte, layout.BlockBytes*2/3)).Build())
	}
	backup.settle(time.Minute)
	before := backup.store.Requests(storetest.OpGet)
	backup.must(backup.history(backup.manifest).verifyRange(t.Context(), layout.Range{Below: blocks}))
	if got := backup.store.Requests(storetest.OpGet) - before; got != 2 {
		t.Errorf("%d requests, want 1 for the index and 1 for the blocks", got)
	}
}
