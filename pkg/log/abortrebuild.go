package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/highwater-io/highwater/pkg/vfs"
)

// AbortsIndexedFile is an empty file which records that Config.IndexAborts has been carried out for a log. Its suffix makes
// an earlier release remove it as a leftover, so that the log is indexed again after a rollback.
const AbortsIndexedFile = "aborts-indexed" + deletedSuffix

// abortIndexError reports that a segment's abort index cannot be read.
type abortIndexError struct {
	segment *segment
	err     error
}

func (e *abortIndexError) Error() string {
	return fmt.Sprintf("read %s: %v", e.segment.path(abortsSuffix), e.err)
}

func (e *abortIndexError) Unwrap() error { return e.err }

// isBrokenIndex tells a malformed or missing file from a disk that fails.
func isBrokenIndex(err error) bool {
	return errors.Is(err, errAbortIndexWrong) || errors.Is(err, fs.ErrNotExist)
}

// repairAborts rebuilds an index that has become unreadable while the log was open. An error poisons the log.
func (l *Log) repairAborts(s *segment) error {
	s.aborts = abortIndex{stored: true, stale: true}
	if run := l.compactor.run; run != nil {
		run.overtaken.Store(true) // it may have copied the broken entries
	}
	err := l.completeSeals(l.active().base)
	if err == nil {
		err = l.examineAnd(func() error { return l.rebuildProducers(nil) })
	}
	if err == nil {
		err = l.fsys.SyncDir(l.dir)
	}
	if err != nil {
		return l.poison("rebuild the abort index", err)
	}
	l.producers.transactions.forgottenMarker = l.active().next - 1 // a snapshot has no offsets of markers
	return nil
}

// loadAbortIndexes decides for Open which indexes its replay rebuilds. Open calls done once those are durable.
func (l *Log) loadAbortIndexes(clean bool, rec *Recovery) (done func() error, err error) {
	all, err := l.needsIndexing()
	if err != nil {
		return nil, err
	}
	var unindexed []*segment
	for _, s := range l.segments {
		// As in Kafka, deleting the offset index has the abort index rebuilt too, whose own absence means nothing.
		if s.aborts.unindexed && (clean || s.next < l.scanPoint) { // recovery has scanned the others
			unindexed = append(unindexed, s)
		} else if !all {
			if err := l.loadAborts(s, rec); err != nil {
				return nil, err
			}
			continue
		}
		s.aborts.stale = true
	}
	return func() error {
		for _, s := range unindexed { // or every start would repeat the replay
			if x, err := s.index(s.size); err == nil && s != l.active() {
				if err := s.writeIndexFiles(x); err != nil {
					return err
				}
			}
		}
		if !all {
			return nil
		}
		return vfs.WriteFile(l.fsys, filepath.Join(l.dir, AbortsIndexedFile), nil, false)
	}, nil
}

func (l *Log) needsIndexing() (bool, error) {
	if !l.cfg.IndexAborts {
		return false, nil
	}
	_, err := l.fsys.Stat(filepath.Join(l.dir, AbortsIndexedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	return false, err
}

// loadAborts counts the entries of a file as far as they fit the segment, and makes the index stale if any is left. One that
// recovery has made stale may be torn. It keeps its flushed entries only if the segment is corrupt, because a replay could then
// miss their markers.
func (l *Log) loadAborts(s *segment, rec *Recovery) error {
	if !s.aborts.stored || s.aborts.stale && len(s.damage()) == 0 {
		return nil
	}
	least, below, fits := s.base, s.next, true
	if s.aborts.stale {
		below = min(below, l.scanPoint)
	}
	err := s.eachAbort(0, func(c completion) bool {
		if fits = c.marker >= least && c.marker < below; fits {
			s.aborts.note(c)
		}
		least = c.marker + 1
		return fits
	})
	if err != nil && !isBrokenIndex(err) {
		return err
	}
	if !s.aborts.stale && (err != nil || !fits) {
		rec.note("rebuilding the abort index of segment %d, which is malformed after %d entries", s.base, s.aborts.entries)
		s.aborts.stale = true
	}
	return nil
}

// copyTrusted starts a stale index's replacement with the entries that stay.
func (w *abortWriter) copyTrusted() (err error) {
	x := &w.segment.aborts
	if !x.stale || x.entries == 0 {
		return nil
	}
	readErr := w.segment.eachAbort(0, func(c completion) bool {
		err = w.add(c)
		return err == nil && w.index.entries < x.entries
	})
	return errors.Join(err, readErr)
}

// install makes the result of a replay the segment's index. The caller syncs the directory.
func (w *abortWriter) install() (err error) {
	s := w.segment
	if w.index.entries > 0 {
		if err = w.finish(); err == nil {
			err = s.fsys.Rename(w.path(), s.path(abortsSuffix))
		}
	} else if s.aborts.stored {
		err = removeIfThere(s.fsys, s.path(abortsSuffix))
	}
	if err == nil {
		s.aborts, w.index = w.index, abortIndex{}
	}
	return err
}
