package log

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// unusedJournal suffices for a log's first shared flush, which only creates the guard.
type unusedJournal struct{ Journal }

func (unusedJournal) NewID() uint64 { return 1 }

// The crash test does not detect a violation of this order. A truncation syncs the directory again before it returns, and until then
// the replayed records are a legal outcome.
func TestGuardIsDurablyRemovedBeforeTheSegmentIsTruncated(t *testing.T) {
	mem := vfs.NewMem()
	var crashed *vfs.Mem
	l, _ := mustOpen(t, vfs.Inject(mem, func(op, path string) error {
		if op == vfs.OpTruncate && strings.HasSuffix(path, logSuffix) {
			crashed = mem.CrashClone(rand.New(rand.NewPCG(1, 2)), 0)
		}
		return nil
	}), Config{})
	mustAppend(t, l, 0, 1, 10)
	mustAppend(t, l, 0, 1, 10)
	if _, err := l.BeginSharedFlush(unusedJournal{}); err != nil {
		t.Fatal(err)
	}
	mustFlush(t, l)
	guard := filepath.Join(l.dir, l.journaled.guard)

	mustTruncate(t, l, 1)
	if _, err := crashed.Stat(guard); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s survives a crash during the truncation: %v", guard, err)
	}
}
