package log

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Release 0.2.0 could leave deleted batches of a higher leader epoch before the log start. Its recovery then misread
// the log: it recorded the records from the start on as corrupt, and listed them under the deleted batches' epoch. If
// that range reached the end of the file, it also guessed the log end from the recovery point and began a segment
// there, in the middle of the intact records. This file undoes that.

// misreadDeletedEpochs recognizes such a log. A flipped bit lowers the epoch of only one batch, so at least 2 must be
// lower, and none in the recorded range may differ. If later records begin inside one of those batches, no repair can
// keep both, and the range stays corrupt.
func (r *recovery) misreadDeletedEpochs(known []Damage, table *epoch.Table) bool {
	if table == nil || len(known) == 0 || known[0].From != r.start {
		return false
	}
	listed, ok := table.EpochAt(r.start)
	if !ok {
		return false
	}
	deleted, lower, others := ident.UnknownEpoch, 0, 0
	first, written := r.segments[0], r.lastWritten() > 0
	// An interrupted repair may have moved batches aside, and left what follows the others half removed.
	aside, resumed := r.corruption.firstSuperseded(first.next)
	if resumed && aside.LeaderEpoch < listed {
		lower++
	}
	err := first.visitHeaders(func(h batch.Header, _ int64) bool {
		switch {
		case written && h.BaseOffset < first.next && h.NextOffset() > first.next:
			others++
		case h.NextOffset() <= r.start:
			deleted = h.LeaderEpoch
		case h.LeaderEpoch < listed:
			lower++
		case h.BaseOffset >= known[0].To:
			return false
		default:
			others++
		}
		return !resumed || h.NextOffset() < first.next
	})
	return err == nil && deleted == listed && lower > 1 && others == 0
}

// lastWritten returns the index of the last segment that is not empty, or 0.
func (r *recovery) lastWritten() int {
	i := len(r.segments) - 1
	for i > 0 && r.segments[i].size == 0 {
		i--
	}
	return i
}

// undoMisreading removes what was derived from the misread log, and has Open recover it. The epochs go last, so that a
// crash leaves a log that is still recognized.
func (r *recovery) undoMisreading() error {
	r.report.note("rebuilding leader epochs from the batches: " +
		"an earlier recovery took the epoch of deleted batches for that of the log start")
	n := r.lastWritten() + 1
	if err := r.removeSegments(r.segments[n:]); err != nil {
		return err
	}
	r.segments = r.segments[:n:n]
	for _, s := range r.segments[:n-1] {
		if err := s.cutReusedOffsets(r.report); err != nil {
			return err
		}
	}
	if err := r.producers.RemoveSnapshotsAbove(r.start); err != nil {
		return err
	}
	if err := r.fsys.SyncDir(r.dir); err != nil {
		return err
	}
	r.cfg.CleanShutdown = false
	return logfile.RemoveIfThere(r.fsys, filepath.Join(r.dir, EpochCheckpointFile))
}

// cutReusedOffsets moves aside the batches of a sealed segment whose offsets the next segment has given to later
// records. Consumers may have read the later ones, so those stay.
func (s *segment) cutReusedOffsets(rec *Recovery) error {
	cut := s.size
	err := s.visitHeaders(func(h batch.Header, pos int64) bool {
		if h.NextOffset() == s.next {
			cut = pos + int64(h.Size())
		}
		return cut == s.size
	})
	if err != nil && !isCorrupt(err) {
		return err
	}
	if cut == s.size {
		return nil
	}
	if err := s.pin(); err != nil {
		return err
	}
	defer s.unpin()
	aside := filepath.Join(s.dir, logfile.Name(s.next, supersededSuffix))
	if err := s.copyTail(cut, aside); err != nil {
		return err
	}
	rec.note("moved the records from offset %d on to %s, because an earlier release has reused their offsets",
		s.next, aside)
	if err := s.file().Truncate(cut); err != nil {
		return err
	}
	s.size = cut
	return s.file().Sync()
}

// copyTail atomically and durably copies a pinned segment from a position on. It keeps an existing copy, because the
// original may be half removed by then.
func (s *segment) copyTail(from int64, name string) error {
	if _, err := s.fsys.Stat(name); errors.Is(err, fs.ErrNotExist) {
		f, err := s.fsys.OpenFile(name+tempSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.NewOffsetWriter(f, 0), io.NewSectionReader(s.file(), from, s.size-from))
		if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
			return err
		}
		if err := s.fsys.Rename(name+tempSuffix, name); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	return s.fsys.SyncDir(filepath.Dir(name))
}
