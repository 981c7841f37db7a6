package flushjournal

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// Replayed describes a successful replay.
type Replayed struct {
	// Targets counts the files that were written and synced.
	Targets int
	// RestoredBytes counts the data of the entries that the targets had lost.
	RestoredBytes int64
}

// Replay durably writes what a crash may have lost back to the targets. It must succeed before any target is opened or the journal
// is used.
func (j *Journal) Replay() (Replayed, error) {
	r := replay{fsys: j.o.FS, dir: j.o.Dir, written: map[string]struct{}{}}
	for i := range j.files {
		if err := r.writeBack(j.files[i].path); err != nil {
			return Replayed{}, fmt.Errorf("replay %s: %w", j.files[i].path, err)
		}
	}
	if err := j.syncTargets(r.written, max(1, j.o.ReplaySyncs)); err != nil {
		return Replayed{}, err
	}
	return Replayed{Targets: len(r.written), RestoredBytes: r.restored}, j.remove()
}

type replay struct {
	fsys     vfs.FS
	dir      string
	written  map[string]struct{}
	restored int64
	// buf holds the data of one entry, and what the target has in its place.
	buf []byte
}

// writeBack applies the entries of one of the journal's files, without a sync.
func (r *replay) writeBack(path string) error {
	journal, err := r.fsys.OpenFile(path, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer journal.Close()
	size, err := journal.Size()
	if err != nil {
		return err
	}
	extents, err := scan(journal, size)
	if err != nil {
		return err
	}
	byName := func(a, b destination) int {
		return cmp.Or(cmp.Compare(a.target, b.target), cmp.Compare(a.guard, b.guard))
	}
	for _, to := range slices.SortedFunc(maps.Keys(extents), byName) {
		if err := r.restore(journal, to, extents[to]); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// restore applies the entries of one destination. It does not create a target, whose owner must notice the loss.
func (r *replay) restore(journal vfs.File, to destination, extents []extent) (err error) {
	target := filepath.Join(r.dir, to.target)
	if _, err := r.fsys.Stat(filepath.Join(filepath.Dir(target), to.guard)); err != nil {
		return err
	}
	f, err := r.fsys.OpenFile(target, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	r.written[target] = struct{}{}
	for _, e := range extents {
		r.buf = slices.Grow(r.buf[:0], 2*e.n)
		data, found := r.buf[:e.n], r.buf[e.n:2*e.n]
		if n, err := journal.ReadAt(data, e.source); n < e.n {
			return err
		}
		if n, _ := f.ReadAt(found, e.position); !bytes.Equal(found[:n], data) {
			r.restored += int64(e.n)
		}
		// Equal bytes are written too. After a failed writeback the page cache still has them, but a sync would skip them.
		if _, err := f.WriteAt(data, e.position); err != nil {
			return err
		}
	}
	return nil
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
