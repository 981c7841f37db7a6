package log

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// Log is one partition's log. It consists of parts that own their fields; the package comment describes them and has the
// rules for concurrent use. Log itself orders the operations that span many parts: recovery, replication, truncation,
// compaction, repair and shutdown.
type Log struct {
	store

	// These parts serve their share of the API themselves.
	reader
	flusher
	maintainer
	leaderEpochs
	roller
	retention
	abortFinder
	appender

	compactor  compactor
	gaps       gapRules
	replayer   replayer
	corruption corruption
	seals      sealQueue
}

// assemble connects the parts of a log that has no segments yet. Each part refers only to earlier ones.
func assemble(fsys vfs.FS, dir string, cfg Config) *Log {
	l := &Log{store: store{fsys: fsys, dir: dir, cfg: cfg}}
	st := &l.store
	mark := func(kind markKind) offsetMark { return offsetMark{log: st, kind: kind} }
	st.decided = mark(startMark)
	st.producers = producerstate.New(fsys, dir, cfg.WallMillis, (*producerstate.Budget)(cfg.ProducerBudget))
	l.reader = reader{name: dir, wallMillis: cfg.WallMillis, published: &st.view}
	l.compactor = compactor{store: st}
	l.gaps = gapRules{store: st, compactor: &l.compactor, contiguous: mark(contiguousMark)}
	l.replayer = replayer{store: st, compactor: &l.compactor, gaps: &l.gaps, skipped: mark(skippedMark)}
	l.corruption = corruption{store: st, gaps: &l.gaps, guessed: mark(guessedMark)}
	l.seals = sealQueue{store: st}
	l.flusher = flusher{store: st, seals: &l.seals}
	l.maintainer = maintainer{store: st, seals: &l.seals}
	l.leaderEpochs = leaderEpochs{store: st, compactor: &l.compactor, flusher: &l.flusher}
	l.roller = roller{store: st, corruption: &l.corruption, seals: &l.seals, flusher: &l.flusher, maintainer: &l.maintainer}
	l.retention = retention{
		store: st, corruption: &l.corruption,
		flusher: &l.flusher, maintainer: &l.maintainer, roller: &l.roller,
	}
	l.abortFinder = abortFinder{
		store: st, reader: &l.reader, replayer: &l.replayer, corruption: &l.corruption, seals: &l.seals,
	}
	l.appender = appender{
		store: st, replayer: &l.replayer,
		flusher: &l.flusher, maintainer: &l.maintainer, leaderEpochs: &l.leaderEpochs, roller: &l.roller,
	}
	return l
}

// Dir is the log's directory.
func (l *Log) Dir() string { return l.dir }

// Err is the error that poisoned the log, nil while it is healthy.
func (l *Log) Err() error { return l.err }

// Close flushes the records, indexes and producer state, and closes the files, so that the log can be opened with
// CleanShutdown. Unreleased chunks stay readable. A poisoned log is closed too, but returns its error, and the shutdown
// is not clean.
func (l *Log) Close() error {
	if errors.Is(l.err, ErrClosed) {
		return nil
	}
	l.maintainer.stop()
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
	if err := l.flusher.leaveJournal(); err != nil {
		return err
	}
	a := l.active()
	if err := a.writeIndexes(); err != nil {
		return l.poison("write index", err)
	}
	l.dirDirty = true
	if err := l.writeClosed(); err != nil {
		return l.poison("write "+SegmentCheckpointFile, err)
	}
	if err := l.producers.WriteSnapshot(a.next); err != nil {
		return l.poison("write producer snapshot", err)
	}
	if err := l.maintainer.finish(); err != nil {
		return l.poison("unlink dropped segments", err)
	}
	if _, err := l.Flush(); err != nil {
		return err
	}
	if err := l.writeAbortChecksums(); err != nil { // It comes last, because a flush omits the active segment.
		return l.poison("write "+AbortChecksumsFile, err)
	}
	return nil
}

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

// LacksProducerState reports whether the producer state was derived without records that are still corrupt.
func (l *Log) LacksProducerState() bool { return l.replayer.skipped.exists && l.Damaged() }
