package logdir

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// A sync may have begun before another write found the disk full. Its pages are lost all the same.
func TestSyncThatFailsOnAFullDiskIsRemembered(t *testing.T) {
	var d *Dir
	d = New(vfs.Inject(vfs.NewMem(), func(op, _ string) error {
		if op != vfs.OpSync {
			return nil
		}
		_ = d.Fail(vfs.OpWrite, syscall.ENOSPC) // of another file, meanwhile
		return syscall.ENOSPC
	}), "/", 0)
	err := vfs.WriteFile(d, "/a", []byte("v"), true)
	if f := d.Offline(); !errors.Is(err, syscall.ENOSPC) || f.Reason != nodeapi.IOError || f.comesBack() {
		t.Errorf("%v, offline %v", err, f)
	}
}

// Too many open files are no failure of the disk: what can be closed is closed, and a roll goes on.
func TestRunningOutOfOpenFilesDoesNotTakeTheDirectoryOffline(t *testing.T) {
	refused := 0
	dir := New(vfs.Inject(vfs.NewMem(), func(op, path string) error {
		if op == vfs.OpCreate && strings.HasSuffix(path, "00000000000000000003.log") && refused == 0 {
			refused++
			return syscall.EMFILE
		}
		return nil
	}), "/data", 0)
	l, _, err := log.Open(dir, "/data/t-0", log.Config{})
	for o := 0; o < 4 && err == nil; o++ {
		if err = l.Roll(); err == nil {
			_, err = l.AppendAsLeader(batch.NewBuilder(0, 0, 1).Append(nil, []byte("x")).Build(), 1)
		}
		if err == nil {
			_, err = l.Flush()
		}
	}
	if err != nil || refused != 1 || dir.Offline() != nil {
		t.Fatalf("refused %d times, %v; offline: %v", refused, err, dir.Offline())
	}
}
