package log

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Log is one partition's log. The package comment has the rules for concurrent use.
type Log struct {
	store

	// The parts that own state. None of them refers to the Log.
	producers  *producerstate.State
	compactor  compactor
	gaps       gapRules
	corruption corruption
	replayer   replayer

	headers []batch.Header // scratch of append

	unflushedBytes int64           // appended since the last flush began
	droppedEpoch   ident.Epoch     // the highest epoch that the file may list although it was dropped, or 0
	pending        []*PendingFlush // between BeginFlush and EndFlush
	flushes        int             // counts them
	syncs          syncs
	journaled      journaled

	seals       []*seal // of sealed segments, in offset order, to be written
	prepared    bool    // nextSegmentFile exists
	maintenance *Chores // between BeginChores and EndChores
}

// assemble connects the parts of a log that has no segments yet.
func assemble(fsys vfs.FS, dir string, cfg Config) *Log {
	l := &Log{store: store{fsys: fsys, dir: dir, cfg: cfg}}
	l.producers = producerstate.New(fsys, dir, cfg.WallMillis, (*producerstate.Budget)(cfg.ProducerBudget))
	l.compactor = compactor{store: &l.store, producers: l.producers}
	l.gaps = gapRules{store: &l.store, compactor: &l.compactor}
	l.corruption = corruption{store: &l.store, gaps: &l.gaps}
	l.replayer = replayer{store: &l.store, producers: l.producers, compactor: &l.compactor, gaps: &l.gaps}
	return l
}

// StartOffset is the first offset that can be read.
func (l *Log) StartOffset() ident.Offset { return l.view.Load().start }

// DurableStartOffset is the log start that may be checkpointed: the last StartOffset that a flush has covered. A
// checkpointed start is therefore never beyond the log end after a crash, the leader epochs begin there, and no segment
// lies entirely below it. Recovery treats a start that violates one of these rules as corrupt. It belongs to the log's
// owner.
func (l *Log) DurableStartOffset() ident.Offset { return l.durable }

// EndOffset is the offset that the next record will get.
func (l *Log) EndOffset() ident.Offset { return l.view.Load().end }

// FlushedOffset is the offset below which everything is durable. It falls with a truncation.
func (l *Log) FlushedOffset() ident.Offset { return ident.Offset(l.flushed.Load()) }

// Size is the length of all segments in bytes.
func (l *Log) Size() int64 { return l.view.Load().size() }

// Dir is the log's directory.
func (l *Log) Dir() string { return l.dir }

// Segments returns the base offsets of the segments, in order.
func (l *Log) Segments() []ident.Offset {
	v := l.view.Load()
	out := make([]ident.Offset, 0, v.count())
	for i := range v.count() {
		out = append(out, v.at(i).base)
	}
	return out
}

// ActiveBase is the base offset of the segment that is appended to.
func (l *Log) ActiveBase() ident.Offset { return l.view.Load().active.base }

// ActiveSize is the length of that segment in bytes.
func (l *Log) ActiveSize() int64 { return l.view.Load().active.size }

// Err is the error that poisoned the log, nil while it is healthy.
func (l *Log) Err() error { return l.err }

// Close flushes the records, indexes and producer state, and closes the files, so that the log can be opened with
// CleanShutdown. Unreleased chunks stay readable. A poisoned log is closed too, but returns its error, and the shutdown
// is not clean.
func (l *Log) Close() error {
	if errors.Is(l.err, ErrClosed) {
		return nil
	}
	l.stopMaintenance()
	err := l.err
	if err == nil {
		err = l.closeCleanly()
	}
	for _, s := range l.segments {
		s.drop()
	}
	l.producers.ReleaseBudget()
	l.err = fmt.Errorf("log %s: %w", l.dir, ErrClosed)
	return err
}

func (l *Log) closeCleanly() error {
	if err := l.leaveJournal(); err != nil {
		return err
	}
	a := l.active()
	if err := a.writeIndexes(); err != nil {
		return l.poison("write index", err)
	}
	l.dirDirty = true
	if err := l.writeSegments(); err != nil {
		return l.poison("write "+SegmentCheckpointFile, err)
	}
	if err := l.writeAbortChecksums(); err != nil {
		return l.poison("write "+AbortChecksumsFile, err)
	}
	if err := l.producers.WriteSnapshot(a.next); err != nil {
		return l.poison("write producer snapshot", err)
	}
	if err := l.finishMaintenance(); err != nil {
		return l.poison("unlink dropped segments", err)
	}
	_, err := l.Flush()
	return err
}

// StampsAppends reports whether appends get the leader's time.
func (l *Log) StampsAppends() bool { return l.cfg.LogAppendTime }

// Settings returns the current settings. It belongs to the owner.
func (l *Log) Settings() Settings { return l.cfg.Settings }

// Compacted reports whether the log is compacted, so that every record needs a key. It belongs to the owner.
func (l *Log) Compacted() bool { return l.cfg.Compaction.Enabled }

// SetSettings replaces the settings for later operations. If one is out of range, it fails and changes nothing.
func (l *Log) SetSettings(s Settings) error {
	s, err := s.withDefaults()
	if err == nil {
		l.cfg.Settings = s
	}
	return err
}
