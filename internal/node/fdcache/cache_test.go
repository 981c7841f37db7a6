package fdcache

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newFS(t *testing.T, under vfs.FS, limit int) *FS {
	return New(limit).Wrap(under, func(err error) { t.Errorf("an eviction failed: %v", err) })
}

// create returns an open file that contains its name.
func create(fsys vfs.FS, name string) vfs.File {
	must(0, fsys.MkdirAll(filepath.Dir(name), 0o755))
	f := must(fsys.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL|os.O_TRUNC, 0o644))
	must(f.WriteAt([]byte(name), 0))
	return f
}

func content(f vfs.File) (string, error) {
	size, err := f.Size()
	if err != nil {
		return "", err
	}
	data := make([]byte, size)
	_, err = f.ReadAt(data, 0)
	return string(data), err
}

func expectIntact(t *testing.T, files ...vfs.File) {
	t.Helper()
	for _, f := range files {
		if got, err := content(f); got != f.Name() || err != nil {
			t.Errorf("%s contains %q: %v", f.Name(), got, err)
		}
	}
}

func evictAll(s *FS) {
	for f := s.cache.lockVictim(); f != nil; f = s.cache.lockVictim() {
		f.evict()
		f.mu.Unlock()
	}
}

func expectEmpty(t *testing.T, c *Cache) {
	t.Helper()
	if c.used != 0 || c.held != 0 || c.ring.Len() != 0 || len(c.names.children) != 0 || len(c.claims) != 0 {
		t.Errorf("after closing all files: %d used, %d held, %d in the ring, names %v, claims %v", c.used, c.held, c.ring.Len(), c.names.children, c.claims)
	}
}

func TestEvictionSyncsOnlyWhatMayBeUnsynced(t *testing.T) {
	var log []string
	s := newFS(t, vfs.Inject(vfs.NewMem(), func(op, _ string) error {
		if op == vfs.OpSync || op == vfs.OpClose {
			log = append(log, op)
		}
		return nil
	}), 2)
	f := create(s, "d/f")
	var other vfs.File
	for _, step := range []struct {
		name string
		do   func()
		want []string
	}{
		{"write", func() {}, []string{"sync", "close"}},
		{"read", func() { expectIntact(t, f) }, []string{"close"}},
		{"truncate", func() { check(t, f.Truncate(1)) }, []string{"sync", "close"}},
		{"sync of an evicted file", func() { check(t, f.Sync()) }, []string{"sync", "close"}},
		{"write and sync", func() { must(f.WriteAt([]byte("x"), 0)); check(t, f.Sync()) }, []string{"sync", "close"}},
		{"open for writing", func() { other = must(s.OpenFile("d/f", os.O_RDWR, 0)) }, []string{"sync", "close"}},
	} {
		log = nil
		step.do()
		evictAll(s)
		if !slices.Equal(log, step.want) {
			t.Errorf("%s, then eviction: %v, want %v", step.name, log, step.want)
		}
	}
	check(t, errors.Join(f.Close(), other.Close()))
	expectEmpty(t, s.cache)
}

func TestFailureDuringEvictionIsReportedImmediatelyAndByEveryLaterSync(t *testing.T) {
	for _, failing := range []string{vfs.OpSync, vfs.OpClose} {
		var once atomic.Bool
		var reported error
		s := New(2).Wrap(vfs.Inject(vfs.NewMem(), func(op, _ string) error {
			if op == failing && !once.Swap(true) {
				return syscall.EIO
			}
			return nil
		}), func(err error) { reported = err })
		f := create(s, "d/f")
		evictAll(s)
		for i, err := range []error{reported, f.Sync(), f.Sync(), f.Close()} {
			if !errors.Is(err, syscall.EIO) {
				t.Errorf("failed %s: result %d is %v", failing, i, err)
			}
		}
	}
}

func TestEvictedFileIsNotConfusedWithAnotherOfItsName(t *testing.T) {
	for name, change := range map[string]func(s *FS) error{
		"file renamed":      func(s *FS) error { return s.Rename("r/d/f", "r/d/g") },
		"directory renamed": func(s *FS) error { return s.Rename("r/d", "r/e") },
		"file removed":      func(s *FS) error { return s.Remove("r/d/f") },
		"tree removed":      func(s *FS) error { return s.RemoveAll("r/") },
		"file replaced":     func(s *FS) error { return vfs.WriteFileAtomic(s, "r/d/f", []byte("replacement")) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newFS(t, vfs.NewMem(), 4)
			f, sibling := create(s, "r/d/f"), create(s, "r/dd/f")
			evictAll(s)
			check(t, change(s))
			check(t, errors.Join(s.MkdirAll("r/d", 0o755), vfs.WriteFileAtomic(s, "r/d/f", []byte("another file"))))
			evictAll(s)
			expectIntact(t, f, sibling)
			check(t, errors.Join(f.Close(), sibling.Close()))
			expectEmpty(t, s.cache)
		})
	}
}

func TestRemovedFilesKeepAtMostHalfOfTheBudget(t *testing.T) {
	s := newFS(t, vfs.NewMem(), 4)
	var files []vfs.File
	for i := range 10 {
		files = append(files, create(s, fmt.Sprint("d/", i)))
	}
	check(t, s.RemoveAll("d"))
	for i := range 10 {
		check(t, create(s, fmt.Sprint("d/", i)).Close())
	}
	evictAll(s)
	readable := 0
	for _, f := range files {
		if _, err := content(f); err == nil {
			readable++
		} else if !errors.Is(err, fs.ErrClosed) {
			t.Error(err)
		}
		check(t, errors.Join(f.Sync(), f.Close()))
	}
	if readable != 2 {
		t.Errorf("%d removed files are readable, want 2", readable)
	}
	expectEmpty(t, s.cache)
}

func TestFailedRemovalLosesNoFile(t *testing.T) {
	s := newFS(t, vfs.Inject(vfs.NewMem(), func(op, _ string) error {
		if op == vfs.OpRemove {
			return syscall.EBUSY
		}
		return nil
	}), 2)
	files := []vfs.File{create(s, "d/a"), create(s, "d/b"), create(s, "d/c")}
	if err := s.RemoveAll("d"); !errors.Is(err, syscall.EBUSY) {
		t.Fatal(err)
	}
	evictAll(s)
	if s.cache.used != 0 {
		t.Errorf("%d files cannot be evicted", s.cache.used)
	}
	expectIntact(t, files...)
}

func TestOperationsWaitWhileTheProcessHasNoDescriptor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var exhausted atomic.Bool
		s := newFS(t, vfs.Inject(vfs.NewMem(), func(op, _ string) error {
			switch {
			case !exhausted.Load():
			case op == vfs.OpOpen, op == vfs.OpCreate, op == vfs.OpSyncDir:
				return syscall.EMFILE
			case op == vfs.OpReadDir, op == vfs.OpRemove:
				return syscall.ENFILE
			}
			return nil
		}), 100)
		f := create(s, "d/f")
		evictAll(s)
		exhausted.Store(true)
		operations := []func() error{
			f.Sync,
			func() error { return vfs.WriteFile(s, "d/g", nil, true) },
			func() error { return s.SyncDir("d") },
			func() error { _, err := s.ReadDir("d"); return err },
			func() error { return s.RemoveAll("e") },
		}
		results := make(chan error, len(operations))
		for _, operation := range operations {
			go func() { results <- operation() }()
		}
		synctest.Wait()
		if len(results) > 0 {
			t.Errorf("an operation ended without a descriptor: %v", <-results)
			results <- nil
		}
		exhausted.Store(false)
		for range operations {
			check(t, <-results)
		}
	})
}

func TestConcurrentWritersAndRenamesStayWithinTheBudget(t *testing.T) {
	const limit, writers, rounds = 3, 8, 100
	var open atomic.Int32
	s := newFS(t, vfs.Inject(vfs.NewMem(), func(op, _ string) error {
		if op == vfs.OpClose {
			open.Add(-1)
		} else if (op == vfs.OpOpen || op == vfs.OpCreate) && open.Add(1) > limit {
			t.Error("too many files are open")
		}
		return nil
	}), limit)
	var running sync.WaitGroup
	for w := range writers {
		dir := func(round int) string { return fmt.Sprintf("root/%d-%d", w, round) }
		f := create(s, dir(0)+"/f")
		running.Go(func() {
			for round := range rounds {
				must(0, s.Rename(dir(round), dir(round+1)))
			}
		})
		running.Go(func() {
			for round := range rounds {
				must(f.WriteAt([]byte{byte(w)}, int64(round)))
			}
			must(0, f.Close())
		})
	}
	running.Wait()
	for w := range writers {
		if got := must(vfs.ReadFile(s, fmt.Sprintf("root/%d-%d/f", w, rounds))); !bytes.Equal(got, bytes.Repeat([]byte{byte(w)}, rounds)) {
			t.Errorf("writer %d: %v", w, got)
		}
	}
	expectEmpty(t, s.cache)
}

func TestEvictedFileLendsADescriptor(t *testing.T) {
	s := newFS(t, vfs.OS(), 2)
	f := create(s, filepath.Join(t.TempDir(), "f"))
	defer f.Close()
	evictAll(s)
	got := make([]byte, len(f.Name()))
	check(t, f.(vfs.OSFileLender).LendOSFile(func(file *os.File) error { _, err := file.ReadAt(got, 0); return err }))
	if string(got) != f.Name() {
		t.Errorf("read %q", got)
	}
}
