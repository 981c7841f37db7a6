package flushjournal

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/highwater-io/highwater/internal/storage/vfs"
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
	if got, err := New(d.o).Replay(); err != nil || got.RestoredBytes != 0 || !written {
		t.Errorf("restored %d bytes with %v, written: %t", got.RestoredBytes, err, written)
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

func (d *disk) expectErased(data string) {
	d.t.Helper()
	mem := d.mem.CrashClone(rand.New(rand.NewPCG(1, 1)), 0)
	for _, f := range d.files {
		if content, _ := vfs.ReadFile(mem, f.path); bytes.Contains(content, []byte(data)) {
			d.t.Errorf("%s still has %q", f.path, data)
		}
	}
}

func TestEraseEmptiesFilesInEveryState(t *testing.T) {
	// w writes, r recycles and e erases. 2 writes fill a file.
	for _, steps := range []string{"", "w", "ww", "www", "wwww", "wwr", "wwrw", "wwrwwrw", "wew"} {
		t.Run(steps, func(t *testing.T) {
			d := newDisk(t, 50)
			for _, step := range steps + "e" {
				switch step {
				case 'w':
					d.must(d.Sync(d.add("/d/a", "secret")))
				case 'r':
					d.must(d.Recycle())
				case 'e':
					d.must(d.Erase())
				}
			}
			d.expectErased("secret")
			if a := d.afterPowerLoss("/d/a"); a != strings.Repeat("secret", strings.Count(steps, "w")) {
				t.Errorf("got %q", a)
			}
			d.before = func(string, string) error { return errors.New("an empty journal needs no I/O") }
			d.must(d.Erase())
		})
	}
}

func TestFlushesContinueDuringErase(t *testing.T) {
	d := newDisk(t, 1<<10)
	d.must(d.Sync(d.add("/d/a", "secret")))
	d.before = func(op, _ string) error {
		if op == vfs.OpTruncate {
			return d.Sync(d.add("/d/a", "+"))
		}
		return nil
	}
	d.must(d.Erase())
	d.expectErased("secret")
	if a := d.afterPowerLoss("/d/a"); a != "secret++" {
		t.Errorf("got %q", a)
	}
}

func TestErrorsKeepTheEntries(t *testing.T) {
	replayAgain := func(j *Journal) error { _, err := New(j.o).Replay(); return err }
	for i, c := range []struct {
		failing string
		do      func(*Journal) error
	}{{vfs.OpSync, (*Journal).Erase}, {vfs.OpSync, replayAgain}, {vfs.OpRead, replayAgain}} {
		d := newDisk(t, 1<<10)
		d.must(d.Sync(d.add("/d/a", "secret")))
		d.before = func(op, _ string) error {
			if op == c.failing {
				return syscall.EIO
			}
			return nil
		}
		err := c.do(d.Journal)
		if content, _ := vfs.ReadFile(d.mem, d.files[0].path); !errors.Is(err, syscall.EIO) || !bytes.Contains(content, []byte("secret")) {
			t.Errorf("case %d: got %v, and the journal has %q", i, err, content)
		}
	}
}

func TestReplaySyncsEachTargetOnceAndConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const targets, concurrent = 10, 4
		d := newDisk(t, 1)
		for i := range targets {
			d.must(vfs.WriteFileAtomic(d.mem, fmt.Sprint("/d/", i), nil))
		}
		for range len(d.files) {
			var ticket uint64
			for i := range targets {
				ticket = d.add(fmt.Sprint("/d/", i), "1")
			}
			d.must(d.Sync(ticket))
		}
		var syncs atomic.Int32
		release := make(chan struct{})
		d.before = func(op, _ string) error {
			if op == vfs.OpSync {
				syncs.Add(1)
				<-release
			}
			return nil
		}
		go func() {
			defer close(release)
			synctest.Wait()
			if n := syncs.Load(); n != concurrent {
				t.Errorf("%d syncs are in progress", n)
			}
		}()
		d.o.ReplaySyncs = concurrent
		if got, err := New(d.o).Replay(); err != nil || got.Targets != targets || syncs.Load() != targets {
			t.Errorf("got %+v and %v after %d syncs", got, err, syncs.Load())
		}
	})
}

func TestReplayOfTinyRecordsNeedsLessMemoryThanTheFile(t *testing.T) {
	const fileBytes = 4 << 20
	liveBytes := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	d, record := newDisk(t, fileBytes), strings.Repeat("x", 100)
	for d.full == 0 {
		for range 1000 {
			d.add("/d/a", record)
		}
		d.must(d.Sync(d.added))
	}
	var during int64
	d.before = func(op, _ string) error {
		if op == vfs.OpWrite && during == 0 {
			during = liveBytes()
		}
		return nil
	}
	before := liveBytes()
	if _, err := New(d.o).Replay(); err != nil || during-before > fileBytes/2 {
		t.Errorf("the replay held %d bytes and returned %v", during-before, err)
	}
	if a := d.afterPowerLoss("/d/a"); a != strings.Repeat(record, int(d.added)) {
		t.Errorf("got %d bytes from %d entries", len(a), d.added)
	}
}

func FuzzEntries(f *testing.F) {
	valid := append(appendHeader(make([]byte, saltBytes), "a", "guard", 7, 1), '!')
	seal(valid[saltBytes:], 0)
	f.Add(valid)
	f.Fuzz(func(t *testing.T, file []byte) {
		found, err := scan(bytes.NewReader(file), int64(len(file)))
		if err != nil {
			t.Fatal(err)
		}
		for to, extents := range found {
			for _, e := range extents {
				if header := appendHeader(nil, to.target, to.guard, e.position, e.n); !bytes.HasSuffix(file[:e.source], header[4:]) || e.n > len(file[e.source:]) {
					t.Errorf("%+v of %+v is not in the file", e, to)
				}
			}
		}
	})
}
