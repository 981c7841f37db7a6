package log

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Flush makes all appended records durable, and returns the flushed offset.
func (l *Log) Flush() (ident.Offset, error) {
	f, err := l.BeginFlush()
	if err != nil {
		return l.FlushedOffset(), err
	}
	return l.EndFlush(f, f.Sync())
}

// PendingFlush is a flush between BeginFlush and EndFlush.
type PendingFlush struct {
	fsys        vfs.FS
	dir         string
	upTo        ident.Offset
	start       ident.Offset // of the log
	stable      ident.Offset // the last stable offset at upTo
	records     int64
	bytes       int64
	truncations int
	segments    []*segment // pinned until the flush has ended
	files       []*handle  // of these segments, one reference each
	seals       []*seal    // to be written before they are synced
	indexes     []string   // index files and producer snapshots
	syncDir     bool
	epochs      []byte // content of leader-epoch-checkpoint, nil when it need not be written
	number      int    // counts the flushes of this log
	syncs       *syncs
	journal     Journal // has the unsynced bytes of the files, or is nil
	ticket      uint64
}

// syncs is the state that a log's flushes share, because the owner may have to flush while another flush runs.
type syncs struct {
	mu sync.Mutex
	// epochsOf is the number of the latest flush whose leader epochs, or later ones, are in the file. An older flush
	// that runs later must not overwrite them.
	epochsOf int
	// err is the first sync error. No later sync may succeed, even before EndFlush has received it, because the kernel
	// reports a failed writeback only once.
	err error
}

// BeginFlush collects the files to sync. The owner may then release its lock, call Sync, and pass the outcome to
// EndFlush under the lock; appends may continue meanwhile. A flush that begins while another is in progress also syncs
// all files of the other, whose outcome is not known yet.
func (l *Log) BeginFlush() (*PendingFlush, error) {
	if l.err != nil {
		return nil, l.err
	}
	var indexes []string
	for _, other := range l.pending {
		for _, s := range other.segments {
			s.dirty, l.synced = true, 0
		}
		indexes = append(indexes, other.indexes...)
		l.epochsDirty = l.epochsDirty || other.epochs != nil
		l.dirDirty = l.dirDirty || other.syncDir
	}
	l.flushes++
	f := &PendingFlush{fsys: l.fsys, dir: l.dir, upTo: l.active().next, truncations: l.truncations, syncDir: l.dirDirty,
		indexes: indexes, number: l.flushes, syncs: &l.syncs, bytes: l.unflushedBytes, start: l.start}
	f.stable = l.producers.StableAtEnd(f.upTo)
	f.records = int64(f.upTo - l.FlushedOffset())
	l.unflushedBytes = 0
	for _, s := range l.segments[l.synced:] {
		if s.dirty {
			h := s.pinned.Load()
			h.refs.Add(1)
			f.segments, f.files = append(f.segments, s), append(f.files, h)
			s.dirty = false
		}
		if s.indexDirty {
			f.indexes = append(f.indexes, s.path(indexSuffix), s.path(timeIndexSuffix))
			s.indexDirty = false
		}
		if s.aborts.Dirty() {
			f.indexes = append(f.indexes, s.path(abortsSuffix))
			s.aborts.MarkSyncing()
		}
	}
	l.synced = len(l.segments) - 1
	f.indexes = l.producers.TakeUnsynced(f.indexes)
	if l.epochsDirty {
		f.epochs = encodeEpochs(l.epochs.Entries())
		l.epochsDirty = false
	}
	f.seals = append(f.seals, l.seals...)
	f.syncDir = f.syncDir || len(f.seals) > 0
	l.active().writtenBack = l.active().size
	l.dirDirty = false
	l.pending = append(l.pending, f)
	return f, nil
}

// Records returns the number of records that the flush makes durable, for metrics.
func (f *PendingFlush) Records() int64 { return f.records }

// Bytes returns the bytes that were appended since the previous flush began.
func (f *PendingFlush) Bytes() int64 { return f.bytes }

// Sync performs the flush. It may run concurrently with appends.
func (f *PendingFlush) Sync() error { return f.syncs.do(f.sync) }

func (s *syncs) do(sync func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = sync()
	}
	return s.err
}

func (f *PendingFlush) sync() error {
	for _, s := range f.seals {
		if err := s.write(); err != nil {
			return err
		}
	}
	if err := f.syncSegments(); err != nil {
		return err
	}
	for _, name := range f.indexes {
		if err := syncFile(f.fsys, name); err != nil {
			return err
		}
	}
	if f.epochs != nil && f.number > f.syncs.epochsOf {
		// The table is written before the offset counts as flushed, because recovery trusts it below that offset.
		f.syncs.epochsOf = f.number
		if err := vfs.WriteFileAtomic(f.fsys, filepath.Join(f.dir, EpochCheckpointFile), f.epochs); err != nil {
			return err
		}
	} else if f.syncDir {
		return f.fsys.SyncDir(f.dir)
	}
	return nil
}

func (f *PendingFlush) syncSegments() error {
	if f.journal != nil {
		return f.journal.Sync(f.ticket)
	}
	for _, h := range f.files {
		if err := h.file.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// EndFlush records the outcome of Sync and returns the flushed offset. An error poisons the log.
func (l *Log) EndFlush(f *PendingFlush, syncErr error) (ident.Offset, error) {
	l.pending = slices.DeleteFunc(l.pending, func(p *PendingFlush) bool { return p == f })
	for _, h := range f.files {
		h.release()
	}
	l.collectSeals()
	if syncErr == nil {
		for _, s := range f.segments {
			if s != l.active() && !s.dirty && !l.syncing(s) {
				s.unpin()
			}
		}
	}
	if f.truncations != l.truncations && f.epochs != nil {
		l.epochsDirty = true // an older table may have been written over the truncated one
	}
	if syncErr != nil {
		return l.FlushedOffset(), l.poison("flush", syncErr)
	}
	if l.err != nil {
		return l.FlushedOffset(), l.err
	}
	if f.truncations == l.truncations {
		l.flushed.Store(max(l.flushed.Load(), int64(f.upTo)))
		l.durable = max(l.durable, f.start)
		l.producers.Flushed(f.stable)
	}
	return l.FlushedOffset(), nil
}

// syncing reports whether a flush of the segment is in progress.
func (l *Log) syncing(s *segment) bool {
	return slices.ContainsFunc(l.pending, func(f *PendingFlush) bool { return slices.Contains(f.segments, s) })
}

// syncFile syncs a file by name. One that was removed meanwhile, with its segment, needs no sync.
func syncFile(fsys vfs.FS, name string) error {
	if err := vfs.SyncFile(fsys, name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
