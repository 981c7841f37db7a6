package log

import (
	"errors"
	"io/fs"

	"github.com/highwater-io/highwater/pkg/ident"
)

// corruptBelowCut reports whether a truncation would also remove corrupt records below to. It removes nothing, but
// records any corruption that it finds.
func (cr *corruption) corruptBelowCut(to ident.Offset) (bool, error) {
	if cr.err != nil || to <= cr.start || to >= cr.active().next {
		return false, cr.err
	}
	s := cr.holding(to - 1)
	end, err := cr.verifiedEnd(s, to)
	if err != nil {
		return false, cr.poison("truncate", err)
	}
	return s.corruptBetween(max(end, cr.start), to), nil
}

// verifiedEnd returns where a segment would end after a truncation.
func (cr *corruption) verifiedEnd(s *segment, to ident.Offset) (ident.Offset, error) {
	if err := cr.noteVanished(s); err != nil {
		return 0, err
	}
	_, end, err := cr.cutAt(s, to)
	if err != nil || end == to || s.corruptBetween(end, to) {
		return end, err
	}
	// Headers are read without their checksums. Before offsets below to are removed as part of a batch or of a gap,
	// rule out a flipped bit that only makes it look so.
	if found, err := cr.examine(s); err != nil || !found {
		return end, err
	}
	_, end, err = cr.cutAt(s, to)
	return end, err
}

// cutAt returns the position and the offset at which a segment ends after a truncation to an offset. A corrupt range
// has no batch boundaries, so it is removed entirely.
func (cr *corruption) cutAt(s *segment, to ident.Offset) (cut int64, end ident.Offset, err error) {
	err = cr.examineAnd(func() error {
		for _, b := range s.damage() {
			if to >= b.from && to <= b.to {
				cut, end = b.pos, b.from
				return nil
			}
		}
		cut, _, err = s.locate(s.size, to)
		if err != nil {
			return s.readError(err)
		}
		for _, b := range s.damage() {
			if b.end == cut && b.pos < cut {
				cut, end = b.pos, b.from // a corrupt last batch would leave the end offset unknown
				return nil
			}
		}
		end, err = s.endBefore(s.size, cut)
		return s.readError(err)
	})
	return cut, end, err
}

// noteVanished records a sealed segment as missing if its file is gone. A cached handle would hide that.
func (cr *corruption) noteVanished(s *segment) error {
	if s.pinned.Load() != nil {
		return nil
	}
	_, err := cr.fsys.Stat(s.path(logSuffix))
	if errors.Is(err, fs.ErrNotExist) {
		cr.cfg.Files.forget(s)
		_, err = cr.checked(s, 0, s.base, nil)
	}
	return err
}

// pinAgain opens the file of a segment that becomes active again. If the file is missing, it records the loss and
// creates an empty one.
func (cr *corruption) pinAgain(s *segment) error {
	err := s.pin()
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := cr.noteVanished(s); err != nil {
		return err
	}
	s.loaded.Store(newIndexes(nil, nil))
	if err := s.create(); err != nil {
		return err
	}
	return cr.fsys.SyncDir(cr.dir)
}
