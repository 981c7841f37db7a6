package logdir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"syscall"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Dir is the vfs.FS of its directory: no writer has to remember what an error means, since every change comes by
// here. Reads go through; one that fails takes the directory out of service too.

// change does one change of the directory, or refuses it.
func (d *Dir) change(op string, do func() error) error {
	f := d.Offline()
	if f != nil && !f.Allows(op) {
		return f
	}
	return d.check(op, do())
}

// Allows reports whether a vfs operation is still permitted. A full disk permits those needed to delete files.
func (f *Failure) Allows(op string) bool {
	return f.Reason == nodeapi.DiskFull && (op == vfs.OpRemove || op == vfs.OpRename || op == vfs.OpSyncDir)
}

// check takes the directory out of service unless the error is an answer and no failure.
func (d *Dir) check(op string, err error) error {
	switch {
	case err == nil, errors.Is(err, io.EOF), errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrExist), errors.Is(err, fs.ErrClosed):
		return err
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return err // not the disk's fault; a node's directories retry these in fdcache
	case op == vfs.OpRemove && !diskError(err):
		return err // in use, say: nothing is lost, and whoever removes tries again
	}
	_ = d.Fail(op, err)
	if d.Offline().comesBack() && offlineReason(op, err) == nodeapi.IOError {
		d.broken(err) // a full disk that is broken besides; the change may have begun before the disk was known to be full
	}
	return err
}

// diskError says whether an error speaks of the disk and not of one file.
func diskError(err error) bool {
	var errno syscall.Errno
	return errors.As(err, &errno) && slices.Contains([]syscall.Errno{syscall.EIO, syscall.EROFS, syscall.ENOSPC, syscall.EDQUOT}, errno)
}

// OpenFile implements vfs.FS.
func (d *Dir) OpenFile(name string, flag int, perm fs.FileMode) (f vfs.File, err error) {
	if flag&(os.O_CREATE|os.O_TRUNC|os.O_WRONLY|os.O_RDWR) == 0 {
		f, err = d.under.OpenFile(name, flag, perm)
	} else {
		err = d.change(vfs.OpCreate, func() (err error) { f, err = d.under.OpenFile(name, flag, perm); return err })
	}
	if err != nil {
		return nil, err
	}
	file := logDirFile{f, d}
	if o, ok := f.(vfs.OSFileLender); ok {
		return logDirOSFile{file, o}, nil
	}
	return file, nil
}

// Remove implements vfs.FS.
func (d *Dir) Remove(name string) error {
	return d.change(vfs.OpRemove, func() error { return d.under.Remove(name) })
}

// RemoveAll implements vfs.FS.
func (d *Dir) RemoveAll(name string) error {
	return d.change(vfs.OpRemove, func() error { return d.under.RemoveAll(name) })
}

// Rename implements vfs.FS.
func (d *Dir) Rename(oldName, newName string) error {
	return d.change(vfs.OpRename, func() error { return d.under.Rename(oldName, newName) })
}

// MkdirAll implements vfs.FS.
func (d *Dir) MkdirAll(name string, perm fs.FileMode) error {
	return d.change(vfs.OpMkdir, func() error { return d.under.MkdirAll(name, perm) })
}

// SyncDir implements vfs.FS.
func (d *Dir) SyncDir(name string) error {
	return d.change(vfs.OpSyncDir, func() error { return d.under.SyncDir(name) })
}

// ReadDir implements vfs.FS.
func (d *Dir) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := d.under.ReadDir(name)
	return entries, d.check(vfs.OpReadDir, err)
}

// Stat implements vfs.FS.
func (d *Dir) Stat(name string) (fs.FileInfo, error) { return d.under.Stat(name) }

// Lock implements vfs.FS.
func (d *Dir) Lock(name string) (io.Closer, error) { return d.under.Lock(name) }

// Space implements vfs.Spacer.
func (d *Dir) Space(dir string) (vfs.Space, error) { return vfs.SpaceOf(d.under, dir) }

// logDirFile is a file in a Dir.
type logDirFile struct {
	vfs.File
	dir *Dir
}

// logDirOSFile is one with a descriptor that sendfile can use.
type logDirOSFile struct {
	logDirFile
	vfs.OSFileLender
}

// ReadAt is vfs.File's.
func (f logDirFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	f.dir.read.Add(int64(n))
	return n, f.dir.check(vfs.OpRead, err)
}

// WriteAt is vfs.File's.
func (f logDirFile) WriteAt(p []byte, off int64) (int, error) {
	if failure := f.dir.Offline(); failure != nil {
		return 0, failure
	}
	f.dir.room.Add(-int64(len(p)))
	n, err := f.File.WriteAt(p, off)
	return n, f.dir.check(vfs.OpWrite, err)
}

// Truncate is vfs.File's.
func (f logDirFile) Truncate(size int64) error {
	return f.dir.change(vfs.OpTruncate, func() error { return f.File.Truncate(size) })
}

// WriteBack is vfs.File's. Pages that can't be written then are lost as in a sync.
func (f logDirFile) WriteBack(off, n int64) error {
	return f.dir.change(vfs.OpBack, func() error { return f.File.WriteBack(off, n) })
}

// Sync is vfs.File's.
func (f logDirFile) Sync() error { return f.dir.change(vfs.OpSync, f.File.Sync) }

// Close is vfs.File's; of files on a network it is a write.
func (f logDirFile) Close() error { return f.dir.check(vfs.OpClose, f.File.Close()) }
