// Package logfile has the file operations and the error that the packages of a log share.
package logfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// ErrCorrupt is log.ErrCorrupt.
var ErrCorrupt = errors.New("log is corrupt")

// Name returns Kafka's name for a file of a log: an offset in 20 digits, and a suffix.
func Name(o ident.Offset, suffix string) string { return fmt.Sprintf("%020d%s", o, suffix) }

// ReadFull reads exactly len(p) bytes.
func ReadFull(f vfs.File, p []byte, pos int64) error {
	n, err := f.ReadAt(p, pos)
	if n == len(p) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("read %s at %d: %w", f.Name(), pos, err)
}

// RemoveIfThere removes a file. A missing file is no error.
func RemoveIfThere(fsys vfs.FS, name string) error {
	if err := fsys.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
