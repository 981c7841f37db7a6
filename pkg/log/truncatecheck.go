package log

import (
	"errors"
	"io/fs"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// TruncationCutsCorruption reports whether Truncate(to) would meet corruption at or just below to, and so might remove
// more than the records that diverge. It removes nothing, but records any corruption that it finds.
func (l *Log) TruncationCutsCorruption(to ident.Offset) (bool, error) {
	if l.err != nil || to < l.start || to >= l.active().next {
		return false, l.err
	}
	below, at := l.segments[l.keptBy(to)-1], l.segments[l.keptBy(to+1)-1]
	if err := errors.Join(l.noteVanished(below), l.verifyEpochAt(at, to)); err != nil {
		return false, l.poison("truncate", err)
	}
	_, end, err := l.cutAt(below, to)
	if err != nil {
		return false, l.poison("truncate", err)
	}
	return below.corruptBetween(max(end, l.start), to) || at.corruptBetween(to, to+1), nil
}

// verifyEpochAt examines a segment if its batch at an offset contradicts the leader epochs. Those determine where a
// follower truncates, and their file has no checksum.
func (l *Log) verifyEpochAt(s *segment, o ident.Offset) error {
	err := s.lookUp(s.size, func(f vfs.File, x *indexes) error {
		pos, _, err := s.locateBy(f, x, s.size, o)
		if err != nil || pos >= s.size {
			return err
		}
		r := headerReader{f: f, size: s.size, buf: make([]byte, batch.HeaderSize)}
		h, err := r.at(pos)
		if listed, ok := l.EpochAt(h.BaseOffset); err == nil && ok && listed != h.LeaderEpoch {
			return batch.ErrCorrupt
		}
		return err
	})
	if isCorrupt(err) {
		_, err = l.examine(s)
	}
	return err
}

// noteVanished records a sealed segment as missing if its file is gone. A cached handle would hide that.
func (l *Log) noteVanished(s *segment) error {
	if s.pinned.Load() != nil {
		return nil
	}
	_, err := l.fsys.Stat(s.path(logSuffix))
	if errors.Is(err, fs.ErrNotExist) {
		l.cfg.Files.forget(s)
		_, err = l.checked(s, 0, s.base, nil)
	}
	return err
}
