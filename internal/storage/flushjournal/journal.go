package flushjournal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

const (
	// maxStagedBytes limits the entries in memory.
	maxStagedBytes = 1 << 20
	// growthSteps is the number of steps in which a file is filled with zeros. A sync that does not extend the file writes no metadata.
	growthSteps = 32
)

// Options are fixed for a Journal.
type Options struct {
	FS vfs.FS
	// Dir holds the journal. The path of each target is the result of filepath.Join with it.
	Dir string
	// FileBytes is the size at which a file is full. It can be exceeded by what was staged by then.
	FileBytes int64
	// Seed must be random, because guards and salts are derived from it.
	Seed uint64
	// Full is called when Recycle has work. It must not block.
	Full func()
	// ReplaySyncs is the number of targets that Replay syncs concurrently. Below 2, it starts no goroutine.
	ReplaySyncs int
}

// Journal is safe for concurrent use. After an error it stays failed, since a later sync would prove nothing.
type Journal struct {
	o Options
	// prefix precedes the relative path of every target.
	prefix string

	// writing is held during a commit, and is taken before mu. Its holder owns current, spare and the file that current selects.
	writing sync.Mutex
	files   [2]file
	current int
	spare   batch

	mu     sync.Mutex
	staged batch
	// added and durable count entries, and ids counts guards and salts.
	added, durable, ids uint64
	// retired is the file that awaits Recycle, or nil. saturated is set if the other is full too.
	retired   *file
	saturated bool
	// erasing counts the files that Erase has yet to empty. They are retired even if they are not full.
	erasing int
	err     error
}

// batch holds entries without checksums.
type batch struct {
	buf     []byte
	targets []string
}

type file struct {
	path            string
	handle          vfs.File
	salt            uint32
	used, allocated int64
	targets         map[string]struct{}
}

// New does no I/O. The files are created when they are first needed.
func New(o Options) *Journal {
	j := &Journal{o: o, prefix: strings.TrimSuffix(filepath.Join(o.Dir, "x"), "x")}
	for i := range j.files {
		j.files[i] = file{path: filepath.Join(o.Dir, fmt.Sprint("flush-journal-", i)), targets: map[string]struct{}{}}
	}
	return j
}

// NewID returns a number for the name of a guard.
func (j *Journal) NewID() uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.ids++
	return j.o.Seed + j.ids
}

// Add copies n bytes of a target, and returns a ticket for Sync. It returns 0 if the caller has to sync the target itself.
func (j *Journal) Add(target, guard string, from io.ReaderAt, position int64, n int) (ticket uint64) {
	relative, below := strings.CutPrefix(target, j.prefix)
	j.mu.Lock()
	defer j.mu.Unlock()
	if !below || j.err != nil || j.saturated || len(j.staged.buf)+n > maxStagedBytes {
		return 0
	}
	buf := slices.Grow(appendHeader(j.staged.buf, relative, guard, position, n), n)
	if read, _ := from.ReadAt(buf[len(buf):len(buf)+n], position); read < n {
		return 0
	}
	j.staged = batch{buf[:len(buf)+n], append(j.staged.targets, target)}
	j.added++
	return j.added
}

// Sync returns once the entry of a ticket is durable. One write and one sync cover all entries that were added before they begin.
func (j *Journal) Sync(ticket uint64) error {
	if done, err := j.outcome(ticket); done {
		return err
	}
	j.writing.Lock()
	defer j.writing.Unlock()
	if done, err := j.outcome(ticket); done {
		return err
	}
	j.mu.Lock()
	b, last := j.staged, j.added
	j.staged = j.spare
	j.mu.Unlock()

	f := &j.files[j.current]
	err := j.write(f, b)
	j.spare = batch{b.buf[:0], b.targets[:0]}

	j.mu.Lock()
	defer j.mu.Unlock()
	if err != nil {
		j.err = fmt.Errorf("write %s: %w", f.path, err)
		return j.err
	}
	j.durable = last
	j.advance()
	return nil
}

func (j *Journal) outcome(ticket uint64) (done bool, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if ticket <= j.durable {
		return true, nil
	}
	return j.err != nil, j.err
}

func (j *Journal) write(f *file, b batch) (err error) {
	if f.handle == nil {
		if f.handle, err = j.o.FS.OpenFile(f.path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o644); err != nil {
			return err
		}
		if err := j.o.FS.SyncDir(j.o.Dir); err != nil {
			return err
		}
	}
	if f.used == 0 {
		id := j.NewID()
		f.salt, f.used = uint32(id)^uint32(id>>32), saltBytes
		if _, err := f.handle.WriteAt(binary.BigEndian.AppendUint32(nil, f.salt), 0); err != nil {
			return err
		}
	}
	seal(b.buf, f.salt)
	if _, err := f.handle.WriteAt(b.buf, f.used); err != nil {
		return err
	}
	if f.used += int64(len(b.buf)); f.used > f.allocated {
		zeros := make([]byte, j.o.FileBytes/growthSteps)
		if _, err := f.handle.WriteAt(zeros, f.used); err != nil {
			return err
		}
		f.allocated = f.used + int64(len(zeros))
	}
	for _, target := range b.targets {
		f.targets[target] = struct{}{}
	}
	return f.handle.Sync()
}

// advance changes to the other file if this one is full or to be erased, and that one is free. It requires both mutexes.
func (j *Journal) advance() {
	f := &j.files[j.current]
	if j.saturated = f.used >= j.o.FileBytes; (j.saturated || j.erasing > 0) && j.retired == nil {
		j.retired, j.current, j.saturated = f, 1-j.current, false
		j.o.Full()
	}
}

// Erase durably empties both files, so that they keep no bytes that were since deleted from the targets. The rules for concurrent
// use are those of Recycle. It does no I/O if the files are empty.
func (j *Journal) Erase() error {
	j.writing.Lock()
	j.mu.Lock()
	j.erasing = len(j.files)
	j.advance()
	j.mu.Unlock()
	j.writing.Unlock()
	for range len(j.files) { // Recycling the first file retires the second.
		if err := j.Recycle(); err != nil {
			return err
		}
	}
	return nil
}

// Recycle frees the retired file, if there is one. It may run concurrently with Add and Sync, but not with itself, Erase or Close.
func (j *Journal) Recycle() error {
	j.mu.Lock()
	f, erase, err := j.retired, j.erasing > 0, j.err
	j.mu.Unlock()
	if f == nil || err != nil {
		return err
	}
	err = j.syncTargets(f.targets, 1)
	if err == nil && erase {
		err = f.erase()
	}
	j.writing.Lock()
	defer j.writing.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	if err != nil {
		j.err = fmt.Errorf("recycle %s: %w", f.path, err)
		return j.err
	}
	clear(f.targets)
	f.used, j.retired, j.erasing = 0, nil, max(0, j.erasing-1)
	j.advance()
	return nil
}

func (f *file) erase() error {
	if f.allocated == 0 {
		return nil
	}
	if err := f.handle.Truncate(0); err != nil {
		return err
	}
	f.allocated = 0
	return f.handle.Sync()
}

// syncTargets syncs those that exist, in name order. The caller is one of the workers, and each worker stops at its first error.
func (j *Journal) syncTargets(targets map[string]struct{}, workers int) error {
	names, errs := slices.Sorted(maps.Keys(targets)), make([]error, workers)
	var taken atomic.Int64
	work := func() error {
		for n := taken.Add(1); n <= int64(len(names)); n = taken.Add(1) {
			if err := vfs.SyncFile(j.o.FS, names[n-1]); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return nil
	}
	var others sync.WaitGroup
	for i := 1; i < workers; i++ {
		others.Go(func() { errs[i] = work() })
	}
	errs[0] = work()
	others.Wait()
	return cmp.Or(errs...)
}

// Close ends the use of the journal. It removes the files if every guard is gone; otherwise the next Replay needs them.
func (j *Journal) Close(guardsGone bool) (err error) {
	for i := range j.files {
		if handle := j.files[i].handle; handle != nil {
			err, j.files[i].handle = errors.Join(err, handle.Close()), nil
		}
	}
	if err != nil || !guardsGone {
		return err
	}
	return j.remove()
}
