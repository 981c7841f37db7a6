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

// flusher makes appends durable. It owns the flushes in progress and the log's membership in a Journal, and only it
// advances the flushed offset. The owner's lock guards it; PendingFlush.Sync works outside the lock.
//
// Invariant: the records below the flushed offset survive a crash, with their leader epochs and abort index entries.
type flusher struct {
	*store
	seals *sealQueue

	unflushedBytes int64           // appended since the last flush began
	pending        []*PendingFlush // between BeginFlush and EndFlush
	flushes        int             // the number of the last flush that began
	syncs          syncs
	journaled      *journaled // nil unless a Journal may have entries
}

// appended records an append to the active segment.
func (fl *flusher) appended(bytes int) { fl.unflushedBytes += int64(bytes) }

// writeEpochs durably writes leader-epoch-checkpoint, and keeps the flushes in progress from writing an older table.
func (fl *flusher) writeEpochs() error {
	fl.syncs.mu.Lock()
	defer fl.syncs.mu.Unlock()
	fl.syncs.epochsOf = fl.flushes
	fl.epochsDirty = false
	fl.dirDirty = false // the file's directory is synced with it
	path := filepath.Join(fl.dir, EpochCheckpointFile)
	if err := vfs.WriteFileAtomic(fl.fsys, path, encodeEpochs(fl.epochs.Entries())); err != nil {
		return fl.poison("write leader epochs", err)
	}
	return nil
}

// Flush makes all appended records durable, and returns the flushed offset.
func (fl *flusher) Flush() (ident.Offset, error) {
	f, err := fl.BeginFlush()
	if err != nil {
		return fl.FlushedOffset(), err
	}
	return fl.EndFlush(f, f.Sync())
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

	abortChecksums  []byte // content of AbortChecksumsFile
	writesChecksums bool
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
func (fl *flusher) BeginFlush() (*PendingFlush, error) {
	if fl.err != nil {
		return nil, fl.err
	}
	var indexes []string
	for _, other := range fl.pending {
		for _, s := range other.segments {
			s.dirty = true
			fl.synced = 0
		}
		indexes = append(indexes, other.indexes...)
		fl.epochsDirty = fl.epochsDirty || other.epochs != nil
		fl.dirDirty = fl.dirDirty || other.syncDir
	}
	fl.flushes++
	f := &PendingFlush{fsys: fl.fsys, dir: fl.dir, upTo: fl.active().next, truncations: fl.truncations, syncDir: fl.dirDirty,
		indexes: indexes, number: fl.flushes, syncs: &fl.syncs, bytes: fl.unflushedBytes, start: fl.start}
	f.stable = fl.producers.StableAtEnd(f.upTo)
	f.records = int64(f.upTo - fl.FlushedOffset())
	fl.unflushedBytes = 0
	for _, s := range fl.segments[fl.synced:] {
		if s.dirty {
			h := s.pinned.Load()
			h.refs.Add(1)
			f.segments = append(f.segments, s)
			f.files = append(f.files, h)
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
	if sealed := len(fl.segments) - 1; fl.synced < sealed {
		f.abortChecksums, f.writesChecksums = fl.updateAbortChecksums(fl.synced, sealed)
		f.syncDir = f.syncDir || f.writesChecksums
	}
	fl.synced = len(fl.segments) - 1
	f.indexes = fl.producers.TakeUnsynced(f.indexes)
	if fl.epochsDirty {
		f.epochs = encodeEpochs(fl.epochs.Entries())
		fl.epochsDirty = false
	}
	f.seals = append(f.seals, fl.seals.pending...)
	f.syncDir = f.syncDir || len(f.seals) > 0
	fl.active().writtenBack = fl.active().size
	fl.dirDirty = false
	fl.pending = append(fl.pending, f)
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

// fail waits for the sync in progress, and makes all later ones return an error.
func (s *syncs) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

// tryFail is fail, unless a sync is in progress.
func (s *syncs) tryFail(err error) bool {
	if !s.mu.TryLock() {
		return false
	}
	defer s.mu.Unlock()
	s.err = err
	return true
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
	if f.writesChecksums {
		if err := vfs.WriteFile(f.fsys, filepath.Join(f.dir, AbortChecksumsFile), f.abortChecksums, true); err != nil {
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
func (fl *flusher) EndFlush(f *PendingFlush, syncErr error) (ident.Offset, error) {
	fl.pending = slices.DeleteFunc(fl.pending, func(p *PendingFlush) bool { return p == f })
	for _, h := range f.files {
		h.release()
	}
	fl.seals.collect()
	if syncErr == nil {
		for _, s := range f.segments {
			if s != fl.active() && !s.dirty && !fl.syncing(s) {
				s.unpin()
			}
		}
	}
	if f.truncations != fl.truncations && f.epochs != nil {
		fl.epochsDirty = true // an older table may have been written over the truncated one
	}
	if syncErr != nil {
		return fl.FlushedOffset(), fl.poison("flush", syncErr)
	}
	if fl.err != nil {
		return fl.FlushedOffset(), fl.err
	}
	if f.truncations == fl.truncations {
		fl.flushed.Store(max(fl.flushed.Load(), int64(f.upTo)))
		fl.durable = max(fl.durable, f.start)
		fl.producers.Flushed(f.stable)
	}
	return fl.FlushedOffset(), nil
}

// syncing reports whether a flush of the segment is in progress.
func (fl *flusher) syncing(s *segment) bool {
	return slices.ContainsFunc(fl.pending, func(f *PendingFlush) bool { return slices.Contains(f.segments, s) })
}

// syncFile syncs a file by name. One that was removed meanwhile, with its segment, needs no sync.
func syncFile(fsys vfs.FS, name string) error {
	if err := vfs.SyncFile(fsys, name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// DurableStartOffset is the log start that may be checkpointed: the last StartOffset that a flush has covered. A
// checkpointed start is therefore never beyond the log end after a crash, the leader epochs begin there, and no segment
// lies entirely below it. Recovery treats a start that violates one of these rules as corrupt. It belongs to the log's
// owner.
func (fl *flusher) DurableStartOffset() ident.Offset { return fl.durable }

// FlushedOffset is the offset below which everything is durable. It falls with a truncation.
func (fl *flusher) FlushedOffset() ident.Offset { return ident.Offset(fl.flushed.Load()) }

// secureSnapshot makes the snapshot at a segment's base durable, if there is one, before the earlier segments or
// snapshots are removed. A flush has usually done that already.
func (fl *flusher) secureSnapshot(at ident.Offset) error {
	if err := fl.seals.complete(at); err != nil || fl.producers.Len() == 0 || fl.FlushedOffset() > at {
		return err
	}
	// A crash can undo some of the removals. The segments that return must be complete, or recovery would truncate the
	// log below this snapshot.
	if fl.FlushedOffset() < at {
		_, err := fl.Flush()
		return err
	}
	if err := errors.Join(syncFile(fl.fsys, fl.producers.SnapshotPath(at)), fl.fsys.SyncDir(fl.dir)); err != nil {
		return fl.poison("sync the producer snapshot", err)
	}
	return nil
}
