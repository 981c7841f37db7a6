package archive

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/nodeapi"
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
