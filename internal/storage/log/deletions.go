package log

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// unlinkStepBytes is how much of a dropped segment is freed at a time, because other files wait for the file system's
// journal meanwhile.
const unlinkStepBytes = 64 << 20

// deletions are the dropped segments whose files are not unlinked yet. The owner's lock guards the list.
type deletions []*deletion

// add renames the files of a segment that the view no longer holds, to be unlinked once they have no reader. The
// batches go first: the next start removes an index without batches, but would load batches without an index.
func (q *deletions) add(s *segment) error {
	s.drop()
	d := &deletion{segment: s, bytes: s.size}
	for _, suffix := range []string{logSuffix, timeIndexSuffix, indexSuffix, abortsSuffix} {
		if suffix == abortsSuffix && !s.aborts.Stored() {
			continue
		}
		from := s.path(suffix)
		to := q.unusedName(s, from)
		if err := renameIfThere(s.fsys, from, to); err != nil {
			return err
		}
		d.files = append(d.files, to)
	}
	*q = append(*q, d)
	return nil
}

// unusedName returns Kafka's name for a deleted file, with a number if that name is still queued.
func (q *deletions) unusedName(s *segment, name string) string {
	out := name + deletedSuffix
	for n := 1; q.has(s, out); n++ {
		out = name + "." + strconv.Itoa(n) + deletedSuffix
	}
	return out
}

func (q *deletions) has(s *segment, name string) bool {
	return slices.ContainsFunc(*q, func(d *deletion) bool { return d.segment.base == s.base && slices.Contains(d.files, name) })
}

// firstUnused returns a dropped segment that has no reader, or nil.
func (q *deletions) firstUnused() *deletion {
	for _, d := range *q {
		if d.segment.unused() {
			return d
		}
	}
	return nil
}

func (q *deletions) collect() {
	kept := (*q)[:0]
	for _, d := range *q {
		if !d.gone.Load() {
			kept = append(kept, d)
		}
	}
	clear((*q)[len(kept):])
	*q = kept
}

// deletion lists the renamed files of a dropped segment.
type deletion struct {
	segment *segment
	bytes   int64
	files   []string // the batches first
	gone    atomic.Bool
}

// unlink removes the files and ignores missing ones. inSteps, which requires that it has no reader, shrinks a large
// segment first.
func (d *deletion) unlink(fsys vfs.FS, inSteps bool, stopped func() bool) error {
	if inSteps && d.bytes > unlinkStepBytes {
		if err := d.shrink(fsys, stopped); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if stopped() {
		return nil
	}
	for _, name := range d.files {
		if err := logfile.RemoveIfThere(fsys, name); err != nil {
			return err
		}
	}
	d.gone.Store(true)
	return nil
}

func (d *deletion) shrink(fsys vfs.FS, stopped func() bool) error {
	f, err := fsys.OpenFile(d.files[0], os.O_RDWR, 0)
	if err != nil {
		return err
	}
	for size := d.bytes - unlinkStepBytes; size > 0 && !stopped(); size -= unlinkStepBytes {
		if err := f.Truncate(size); err != nil {
			f.Close()
			return err
		}
	}
	return f.Close()
}
