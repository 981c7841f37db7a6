package fdcache

import (
	"cmp"
	"container/list"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// errRemoved wraps fs.ErrClosed, which is not a disk failure.
var errRemoved = fmt.Errorf("the file was removed while the node was short of file descriptors: %w", fs.ErrClosed)

// file is an open file that may have no descriptor at the moment.
type file struct {
	fs   *FS
	name string // as it was opened
	flag int    // for reopening

	recent atomic.Bool // used since the last sweep for a victim
	dirty  atomic.Bool // may have unsynced writes

	// mu is held for reading while the descriptor is in use, and for writing while it is opened or closed.
	mu     sync.RWMutex
	under  vfs.File // nil while evicted, and after Close
	closed bool
	failed error // of an eviction

	// Guarded by the cache's mutex. path changes only under a claim.
	path  string
	node  *tree         // nil once the file is removed or closed
	place *list.Element // in the ring
	held  bool
}

// use calls operation with a descriptor.
func (f *file) use(operation func(vfs.File) error) error {
	f.mu.RLock()
	if f.under != nil {
		defer f.mu.RUnlock()
		if !f.recent.Load() {
			f.recent.Store(true)
		}
		return operation(f.under)
	}
	f.mu.RUnlock()

	release := f.fs.cache.claim(func() []string { return []string{f.path} })
	f.mu.Lock() // held during the operation too, so that the file cannot be evicted again first
	defer f.mu.Unlock()
	err := f.reopen()
	release()
	if err != nil {
		return err
	}
	return operation(f.under)
}

// restore gives the file a descriptor if it has none. The caller has claimed its path.
func (f *file) restore() {
	f.mu.RLock()
	evicted := f.under == nil
	f.mu.RUnlock()
	if evicted {
		f.mu.Lock()
		defer f.mu.Unlock()
		_ = f.reopen() // the next use reports the failure
	}
}

// reopen requires a claim on the path and the file's mutex.
func (f *file) reopen() error {
	if f.under != nil {
		return nil
	}
	c := f.fs.cache
	c.mu.Lock()
	path, removed := f.path, f.node == nil
	c.mu.Unlock()
	switch {
	case f.closed:
		return &fs.PathError{Op: vfs.OpOpen, Path: f.name, Err: fs.ErrClosed}
	case removed:
		return &fs.PathError{Op: vfs.OpOpen, Path: f.name, Err: errRemoved}
	}
	return f.open(path, f.flag, 0)
}

// open requires a claim on the path and the file's mutex.
func (f *file) open(path string, flag int, perm fs.FileMode) error {
	c := f.fs.cache
	c.reserve()
	var under vfs.File
	err := c.retry(func() (err error) { under, err = f.fs.under.OpenFile(path, flag, perm); return err })
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.used--
		return err
	}
	f.under, f.place = under, c.ring.PushBack(f)
	return nil
}

// evict closes the descriptor without losing a write error. It requires the file's mutex.
func (f *file) evict() {
	var err error
	if f.dirty.Swap(false) {
		err = f.under.Sync()
	}
	if err = cmp.Or(err, f.closeDescriptor()); err != nil {
		f.failed = cmp.Or(f.failed, err)
		f.fs.syncFailed(err)
	}
}

// closeDescriptor requires the file's mutex.
func (f *file) closeDescriptor() error {
	err := f.under.Close()
	c := f.fs.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ring.Remove(f.place)
	c.used--
	f.under, f.place = nil, nil
	return err
}

// Close implements vfs.File.
func (f *file) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return &fs.PathError{Op: vfs.OpClose, Path: f.name, Err: fs.ErrClosed}
	}
	f.closed = true
	var err error
	if f.under != nil {
		err = f.closeDescriptor()
	}
	c := f.fs.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names.remove(f)
	c.setHeld(f, false)
	return cmp.Or(f.failed, err)
}

// ReadAt implements vfs.File.
func (f *file) ReadAt(p []byte, off int64) (n int, err error) {
	err = f.use(func(under vfs.File) (err error) { n, err = under.ReadAt(p, off); return err })
	return n, err
}

// WriteAt implements vfs.File.
func (f *file) WriteAt(p []byte, off int64) (n int, err error) {
	err = f.use(func(under vfs.File) (err error) {
		n, err = under.WriteAt(p, off)
		f.dirty.Store(true) // afterward, because a concurrent Sync clears it and may miss this write
		return err
	})
	return n, err
}

// Truncate implements vfs.File.
func (f *file) Truncate(size int64) error {
	return f.use(func(under vfs.File) error {
		defer f.dirty.Store(true)
		return under.Truncate(size)
	})
}

// Sync implements vfs.File. It reopens an evicted file, because it must also cover the writes of other descriptors.
func (f *file) Sync() error {
	err := f.use(func(under vfs.File) error {
		if f.failed != nil {
			return f.failed
		}
		f.dirty.Store(false)
		return under.Sync()
	})
	if errors.Is(err, errRemoved) { // the eviction has synced it
		f.mu.RLock()
		defer f.mu.RUnlock()
		return f.failed
	}
	return err
}

// WriteBack implements vfs.File. An evicted file has nothing to write.
func (f *file) WriteBack(off, n int64) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.under == nil {
		return nil
	}
	return f.under.WriteBack(off, n)
}

// Size implements vfs.File.
func (f *file) Size() (size int64, err error) {
	err = f.use(func(under vfs.File) (err error) { size, err = under.Size(); return err })
	return size, err
}

// Name implements vfs.File.
func (f *file) Name() string { return f.name }

// osFile is a file of the operating system.
type osFile struct{ *file }

// LendOSFile implements vfs.OSFileLender.
func (f osFile) LendOSFile(use func(*os.File) error) error {
	return f.use(func(under vfs.File) error { return use(under.(vfs.OSFiler).OSFile()) })
}
