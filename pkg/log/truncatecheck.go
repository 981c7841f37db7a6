package log

import (
	"errors"
	"io/fs"

	"github.com/highwater-io/highwater/pkg/ident"
)

// corruptBelowCut reports whether a truncation would also remove corrupt records below to. It removes nothing, but records
// any corruption that it finds.
func (l *Log) corruptBelowCut(to ident.Offset) (bool, error) {
	if l.err != nil || to <= l.start || to >= l.active().next {
		return false, l.err
	}
	s := l.holding(to - 1)
	end, err := l.verifiedEnd(s, to)
	if err != nil {
		return false, l.poison("truncate", err)
	}
	return s.corruptBetween(max(end, l.start), to), nil
}

// verifiedEnd returns where a segment would end after a truncation.
func (l *Log) verifiedEnd(s *segment, to ident.Offset) (ident.Offset, error) {
	if err := l.noteVanished(s); err != nil {
		return 0, err
	}
	_, end, err := l.cutAt(s, to)
	if err != nil || end == to || s.corruptBetween(end, to) {
		return end, err
	}
	// Headers are read without their checksums. Before offsets below to are removed as part of a batch or of a gap, rule
	// out a flipped bit that only makes it look so.
	if found, err := l.examine(s); err != nil || !found {
		return end, err
	}
	_, end, err = l.cutAt(s, to)
	return end, err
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
