package fdcache

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// FS is a file system whose files take their descriptors from a Cache. A file must be renamed and removed through the
// cache while it is open, with the same spelling of its directory.
type FS struct {
	cache      *Cache
	under      vfs.FS
	syncFailed func(error)
}

// Wrap returns under with its descriptors drawn from the cache. syncFailed is called, on any goroutine, when writes to
// one of its files may have been lost during an eviction. It must not use the file system.
func (c *Cache) Wrap(under vfs.FS, syncFailed func(error)) *FS {
	return &FS{cache: c, under: under, syncFailed: syncFailed}
}

// OpenFile implements vfs.FS. The file is a vfs.OSFileLender if the underlying one is a vfs.OSFiler.
func (s *FS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	c := s.cache
	f := &file{fs: s, name: name, path: filepath.Clean(name), flag: flag &^ (os.O_CREATE | os.O_EXCL | os.O_TRUNC)}
	// A writer may open a file in order to sync what another descriptor or process wrote.
	f.dirty.Store(flag&(os.O_WRONLY|os.O_RDWR) != 0)
	defer c.claimPaths(f.path)()
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.open(name, flag, perm); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names.add(f)
	if _, ok := f.under.(vfs.OSFiler); ok {
		return osFile{f}, nil
	}
	return f, nil
}

// Remove implements vfs.FS.
func (s *FS) Remove(name string) error { return s.remove(name, s.under.Remove) }

// RemoveAll implements vfs.FS.
func (s *FS) RemoveAll(name string) error { return s.remove(name, s.under.RemoveAll) }

func (s *FS) remove(name string, remove func(string) error) error {
	c, path := s.cache, filepath.Clean(name)
	defer c.claimPaths(path)()
	removed := c.hold(path)
	err := c.retry(func() error { return remove(name) })
	c.settle(removed, err)
	return err
}

// Rename implements vfs.FS.
func (s *FS) Rename(oldName, newName string) error {
	c, from, to := s.cache, filepath.Clean(oldName), filepath.Clean(newName)
	if from == to {
		return s.under.Rename(oldName, newName)
	}
	defer c.claimPaths(from, to)()
	replaced := c.hold(to)
	err := s.under.Rename(oldName, newName)
	c.settle(replaced, err)
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.names.rename(from, to)
	}
	return err
}

// ReadDir implements vfs.FS.
func (s *FS) ReadDir(name string) (entries []fs.DirEntry, err error) {
	err = s.cache.retry(func() (err error) { entries, err = s.under.ReadDir(name); return err })
	return entries, err
}

// SyncDir implements vfs.FS. Only opening the directory can fail for lack of a descriptor, so no failed sync is retried.
func (s *FS) SyncDir(name string) error {
	return s.cache.retry(func() error { return s.under.SyncDir(name) })
}

// Lock implements vfs.FS. A lock keeps its descriptor, outside the budget.
func (s *FS) Lock(name string) (lock io.Closer, err error) {
	err = s.cache.retry(func() (err error) { lock, err = s.under.Lock(name); return err })
	return lock, err
}

// MkdirAll implements vfs.FS.
func (s *FS) MkdirAll(name string, perm fs.FileMode) error { return s.under.MkdirAll(name, perm) }

// Stat implements vfs.FS.
func (s *FS) Stat(name string) (fs.FileInfo, error) { return s.under.Stat(name) }

// Space implements vfs.Spacer.
func (s *FS) Space(dir string) (vfs.Space, error) { return vfs.SpaceOf(s.under, dir) }
