package flushjournal

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/highwater-io/highwater/pkg/vfs"
)

// Replay durably writes what a crash may have lost back to the targets, and returns the number of those bytes. It must succeed
// before any target is opened or the journal is used.
func (j *Journal) Replay() (restored int64, err error) {
	for i := range j.files {
		content, err := vfs.ReadFile(j.o.FS, j.files[i].path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return restored, err
		}
		byTarget := map[[2]string][]entry{}
		for e := range entries(content) {
			key := [2]string{e.target, e.guard}
			byTarget[key] = append(byTarget[key], e)
		}
		for _, key := range slices.SortedFunc(maps.Keys(byTarget), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
			n, err := j.restore(byTarget[key])
			if restored += n; err != nil && !errors.Is(err, fs.ErrNotExist) {
				return restored, fmt.Errorf("replay %s: %w", j.files[i].path, err)
			}
		}
	}
	return restored, j.remove()
}

// restore applies entries that have the same target and guard. It does not create a target, whose owner must notice the loss.
func (j *Journal) restore(list []entry) (restored int64, err error) {
	target := filepath.Join(j.o.Dir, list[0].target)
	if _, err := j.o.FS.Stat(filepath.Join(filepath.Dir(target), list[0].guard)); err != nil {
		return 0, err
	}
	f, err := j.o.FS.OpenFile(target, os.O_RDWR, 0)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	var found []byte
	for _, e := range list {
		found = slices.Grow(found[:0], len(e.data))[:len(e.data)]
		if n, _ := f.ReadAt(found, e.position); !bytes.Equal(found[:n], e.data) {
			restored += int64(len(e.data))
		}
		// Equal bytes are written too. After a failed writeback the page cache still has them, but a sync would skip them.
		if _, err := f.WriteAt(e.data, e.position); err != nil {
			return restored, err
		}
	}
	return restored, f.Sync()
}

// remove needs no sync, because it is harmless to replay the files again.
func (j *Journal) remove() error {
	for i := range j.files {
		_, err := j.o.FS.Stat(j.files[i].path)
		if err == nil { // A directory that has never had a journal is not touched.
			err = j.o.FS.Remove(j.files[i].path)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
