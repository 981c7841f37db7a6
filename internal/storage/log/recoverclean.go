package log

import (
	"bytes"
	"errors"
	"slices"

	"github.com/highwater-io/highwater/pkg/epoch"
)

// loadClean loads the files that Close has left. It returns false if they are inconsistent, so that the log must be
// scanned.
func (r *recovery) loadClean() (bool, error) {
	for i, s := range r.segments[:len(r.segments)-1] {
		if s.size == 0 && !r.gaps.mayEnd(s, r.segments[i+1].base, s.base) {
			r.report.note("segment %d is empty though followed by %d: recovering after a clean shutdown",
				s.base, r.segments[i+1].base)
			return false, nil
		}
	}
	last := r.active()
	if err := last.pin(); err != nil {
		return false, err
	}
	if x, err := last.readIndexes(last.size); err == nil {
		if err := last.loadTail(last.file(), x); err == nil {
			last.loaded.Store(x)
			return r.endsAsClosed(), nil
		}
	}
	// Either the indexes or the batches are corrupt. Rebuilding the indexes shows which.
	x, err := last.scanIndexes(last.size)
	if err == nil {
		err = last.loadTail(last.file(), x)
	}
	if err != nil {
		r.report.note("recovering after a clean shutdown: %v", err)
		return false, nil
	}
	last.loaded.Store(x)
	r.report.RebuiltIndexes = append(r.report.RebuiltIndexes, last.base)
	r.report.note("index of segment %d was missing or wrong", last.base)
	return r.endsAsClosed(), nil
}

// endsAsClosed returns false if the log extends beyond the offset at which it was closed. An offset in a header is then
// wrong.
func (r *recovery) endsAsClosed() bool {
	closed, end := r.producers.NewestSnapshot(), r.active().next
	if closed == 0 || end <= closed {
		return true
	}
	r.report.note("recovering after a clean shutdown: the log was closed at offset %d, its last batch ends at %d",
		closed, end)
	return false
}

// sinceClose describes the changes to a log's files since its clean shutdown.
type sinceClose uint8

const (
	changeUnknown sinceClose = iota
	nothingChanged
	epochsChanged // the sealed segments are unchanged
)

// compareWithClose compares the sealed segments and the leader epochs, which may be nil, with the file.
func (r *recovery) compareWithClose(table *epoch.Table) (sinceClose, error) {
	data, err := r.readSegments()
	switch epochs, sameSegments := bytes.CutPrefix(data, r.describeSegments()); {
	case !sameSegments || table == nil || !bytes.HasPrefix(epochs, []byte("epochs ")):
		return changeUnknown, err
	case bytes.Equal(epochs, describeEpochs(table)):
		return nothingChanged, nil
	}
	return epochsChanged, nil
}

// checkUnscanned checks the segments before index scanFrom, which are otherwise trusted. It detects a missing or
// truncated file, and examines known corruption again.
func (r *recovery) checkUnscanned(known []Damage, scanFrom int, asClosed bool) error {
	if r.cfg.StopOnCorruption {
		return nil
	}
	for _, s := range r.segments[:scanFrom] {
		suspect := slices.ContainsFunc(known, func(d Damage) bool { return d.From < s.next && d.To > s.base })
		if !suspect && s != r.active() && !asClosed {
			ends, err := r.endsWhereTheNextBegins(s)
			if err != nil {
				return err
			}
			suspect = !ends
		}
		if suspect {
			before := s.size
			if _, err := r.corruption.examine(s); err != nil {
				return err
			}
			r.report.Scanned += before
		}
	}
	return nil
}

// endsWhereTheNextBegins reads the headers of a sealed segment from its last index entry on.
func (r *recovery) endsWhereTheNextBegins(s *segment) (bool, error) {
	pos, err := s.lastIndexed()
	if err != nil || pos < 0 {
		return false, err
	}
	buf := lookUpBuffers.Get().(*[]byte)
	defer lookUpBuffers.Put(buf)
	f, err := s.acquire()
	if errors.Is(err, errFileMissing) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer f.release()
	headers := headerReader{f: f.file, size: s.size, buf: *buf}
	end := s.base
	for pos < s.size {
		h, err := headers.at(pos)
		if isCorrupt(err) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		end = h.NextOffset()
		pos += int64(h.Size())
	}
	return r.gaps.mayEnd(s, s.next, end), nil
}
