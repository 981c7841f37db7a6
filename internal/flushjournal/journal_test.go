package flushjournal

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/highwater-io/highwater/pkg/vfs"
)

// test/crashlog covers power loss at every operation, together with the log.

// disk has the empty, durable targets a and b, which share a guard.
type disk struct {
	*Journal
	t   *testing.T
	mem *vfs.Mem
	// before is called for each operation.
	before func(op, path string) error
	full   int
}

func newDisk(t *testing.T, fileBytes int64) *disk {
	d := &disk{t: t, mem: vfs.NewMem(), before: func(string, string) error { return nil }}
	d.must(d.mem.MkdirAll("/d", 0o755))
	for _, name := range []string{"/d/a", "/d/b", "/d/guard"} {
		d.must(vfs.WriteFileAtomic(d.mem, name, nil))
	}
	d.must(d.mem.SyncDir("/"))
	fsys := vfs.Inject(d.mem, func(op, path string) error { return d.before(op, path) })
	d.Journal = New(Options{FS: fsys, Dir: "/d", FileBytes: fileBytes, Full: func() { d.full++ }})
	return d
}

func (d *disk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// add appends to a target without a sync, and returns the ticket.
func (d *disk) add(target, data string) uint64 {
	f, err := d.mem.OpenFile(target, syscall.O_RDWR, 0)
	d.must(err)
	defer f.Close()
	size, err := f.Size()
	d.must(err)
	_, err = f.WriteAt([]byte(data), size)
	d.must(err)
	return d.Add(target, "guard", f, size, len(data))
}

// afterPowerLoss returns a target's content after a replay.
func (d *disk) afterPowerLoss(target string) string {
	mem := d.mem.CrashClone(rand.New(rand.NewPCG(1, 1)), 0)
	_, err := New(Options{FS: mem, Dir: "/d"}).Replay()
	d.must(err)
	data, err := vfs.ReadFile(mem, target)
	d.must(err)
	return string(data)
}

func TestOneSyncCoversAllTargets(t *testing.T) {
	d, syncs := newDisk(t, 1<<10), 0
	d.before = func(op, _ string) error {
		if op == vfs.OpSync {
			syncs++
		}
		return nil
	}
	var waiting sync.WaitGroup
	for _, ticket := range []uint64{d.add("/d/a", "1"), d.add("/d/b", "2"), d.add("/d/a", "3")} {
		waiting.Go(func() {
			if err := d.Sync(ticket); err != nil {
				t.Error(err)
			}
		})
	}
	waiting.Wait()
	if a, b := d.afterPowerLoss("/d/a"), d.afterPowerLoss("/d/b"); a != "13" || b != "2" || syncs != 1 {
		t.Errorf("got %q and %q after %d syncs", a, b, syncs)
	}
}

func TestJournalDeclinesUntilAFileIsRecycled(t *testing.T) {
	d := newDisk(t, 1)
	d.must(d.Sync(d.add("/d/a", "1")))
	d.must(d.Sync(d.add("/d/a", "2")))
	if ticket := d.add("/d/b", "x"); ticket != 0 || d.full != 1 {
		t.Fatalf("got the ticket %d after %d calls of Full", ticket, d.full)
	}
	d.must(d.Recycle())
	d.must(d.Sync(d.add("/d/a", "3")))
	if a := d.afterPowerLoss("/d/a"); a != "123" || d.full != 2 {
		t.Errorf("got %q after %d calls of Full", a, d.full)
	}
}

func TestFailedSyncIsNeverRetried(t *testing.T) {
	for _, failing := range []string{"flush-journal", "/d/a"} {
		d := newDisk(t, 1)
		d.before = func(op, path string) error {
			if op == vfs.OpSync && strings.Contains(path, failing) {
				return syscall.EIO
			}
			return nil
		}
		err := errors.Join(d.Sync(d.add("/d/a", "1")), d.Recycle())
		d.before = func(string, string) error { return nil }
		if ticket := d.add("/d/a", "2"); !errors.Is(err, syscall.EIO) || ticket != 0 || d.Recycle() == nil {
			t.Errorf("%s: got %v, and then the ticket %d", failing, err, ticket)
		}
	}
}

// The page cache keeps the bytes of a failed writeback, and marks them clean.
func TestReplayWritesBytesThatItCanRead(t *testing.T) {
	d, written := newDisk(t, 1<<10), false
	d.must(d.Sync(d.add("/d/a", "1")))
	d.before = func(op, path string) error {
		written = written || op == vfs.OpWrite && path == "/d/a"
		return nil
	}
	if restored, err := New(d.o).Replay(); err != nil || restored != 0 || !written {
		t.Errorf("restored %d bytes with %v, written: %t", restored, err, written)
	}
}

func TestRelativeDirectoryKeepsTheNamesOfTargets(t *testing.T) {
	j := New(Options{Dir: "."})
	if j.Add(".hidden-0/a", "guard", strings.NewReader("1"), 0, 1) == 0 || !bytes.Contains(j.staged.buf, []byte(".hidden-0/a")) {
		t.Errorf("staged %q", j.staged.buf)
	}
}

// A client can put what looks like an entry into a record, at the position where a later use of the file ends.
func TestDataOfAnEarlierUseIsNoEntry(t *testing.T) {
	forged := append(appendHeader(nil, "b", "guard", 0, 1), '!')
	seal(forged, 1) // The salt of the first use.
	d := newDisk(t, 1)
	for _, data := range []string{"1" + string(forged), "2", "3"} {
		d.must(errors.Join(d.Sync(d.add("/d/a", data)), d.Recycle()))
	}
	if b := d.afterPowerLoss("/d/b"); b != "" {
		t.Errorf("replayed %q", b)
	}
}

func FuzzEntries(f *testing.F) {
	valid := append(appendHeader(make([]byte, saltBytes), "a", "guard", 7, 1), '!')
	seal(valid[saltBytes:], 0)
	f.Add(valid)
	f.Fuzz(func(t *testing.T, file []byte) {
		for e := range entries(file) {
			if encoded := append(appendHeader(nil, e.target, e.guard, e.position, len(e.data)), e.data...); !bytes.Contains(file, encoded[4:]) {
				t.Errorf("%+v is not in the file", e)
			}
		}
	})
}
