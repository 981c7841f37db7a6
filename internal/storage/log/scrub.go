package log

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/pkg/ident"
)

// scrubState is the progress of the checksum scan.
type scrubState struct {
	suspects []*segment    // to be checked before all others
	current  *segmentScrub // nil between segments
	begun    bool          // a Scrub is in progress
	after    ident.Offset  // the scan continues with the first segment whose base is not below
}

// segmentScrub is the progress through one segment, which may take several Scrubs.
type segmentScrub struct {
	segment *segment
	checker *checker
	found   []bad
	end     ident.Offset // of the segment at the beginning
	// truncations is the log's count at the beginning. A truncation outdates checker and found.
	truncations int
	// aborts are the blocks of the abort index that are still to be verified.
	aborts abortindex.View
}

// Scrub is a part of the check of a log, between BeginScrub and EndScrub.
type Scrub struct {
	*segmentScrub
	limit int64
	done  bool // the segment's end is reached
	// after is where the scan continues once the segment is done. A suspect is checked out of turn and does not move
	// it.
	after ident.Offset

	// Bytes is how many were read and checked.
	Bytes int64
}

// Run reads and checks batches, and may run concurrently with the owner. An error comes from the disk, or means that
// the segment has changed.
func (s *Scrub) Run() error {
	c := s.checker
	f, err := s.segment.acquire()
	if err != nil {
		return err
	}
	defer f.release()
	if err := s.aborts.Verify(); err != nil {
		return err
	}
	s.aborts = abortindex.View{}
	c.f = f.file
	from := c.pos
	for c.pos < c.size {
		_, corrupt, err := c.step()
		s.Bytes = c.pos - from
		if err != nil {
			return err
		}
		if corrupt != nil {
			s.found = append(s.found, *corrupt)
		}
		if s.Bytes >= s.limit {
			break
		}
	}
	s.done = c.pos >= c.size
	return nil
}

// suspect queues the segment that a CorruptError names, and reports whether the log has it.
func (cr *corruption) suspect(err error) bool {
	var corrupt *CorruptError
	if !errors.As(err, &corrupt) {
		return false
	}
	for _, s := range cr.segments {
		if s.base != corrupt.Segment {
			continue
		}
		if !slices.Contains(cr.scrub.suspects, s) {
			cr.scrub.suspects = append(cr.scrub.suspects, s)
		}
		return true
	}
	return false
}

// suspectAll queues every segment that has records, and discards the check in progress.
func (cr *corruption) suspectAll() {
	if c := cr.scrub.current; c != nil {
		c.truncations = -1
	}
	for _, s := range cr.segments {
		if s.size > 0 && !s.lost(s.size) && !slices.Contains(cr.scrub.suspects, s) {
			cr.scrub.suspects = append(cr.scrub.suspects, s)
		}
	}
}

// inheritSuspicion queues the segments that take over the bytes of an old one, if that is queued. Nil ones are ignored.
func (cr *corruption) inheritSuspicion(old *segment, heirs ...*segment) {
	if !slices.Contains(cr.scrub.suspects, old) {
		return
	}
	for _, s := range heirs {
		if s != nil && s != old {
			cr.scrub.suspects = append(cr.scrub.suspects, s)
		}
	}
}

// shortened discards the check in progress of a segment whose last offsets have moved to another.
func (cr *corruption) shortened(s *segment) {
	if c := cr.scrub.current; c != nil && c.segment == s {
		c.truncations = -1
	}
}

// hasSuspects reports whether a segment is queued.
func (cr *corruption) hasSuspects() bool { return len(cr.scrub.suspects) > 0 }

// beginScrub returns the next part of the scan, or nil after the last.
func (cr *corruption) beginScrub(limitBytes int64) *Scrub {
	st := &cr.scrub
	if cr.err != nil || st.begun {
		return nil
	}
	s := cr.nextToScrub()
	if s == nil {
		st.after = 0
		return nil
	}
	if c := st.current; c == nil || c.segment != s || c.truncations != cr.truncations {
		st.current = &segmentScrub{
			segment: s, checker: cr.checkerOf(s), end: s.next, truncations: cr.truncations, aborts: s.aborts.View(),
		}
	}
	st.begun = true
	after := s.base + 1
	if cr.hasSuspects() {
		after = st.after
	}
	return &Scrub{segmentScrub: st.current, limit: limitBytes, after: after}
}

func (cr *corruption) nextToScrub() *segment {
	st := &cr.scrub
	for len(st.suspects) > 0 && !slices.Contains(cr.segments, st.suspects[0]) {
		st.suspects = st.suspects[1:]
	}
	if len(st.suspects) > 0 {
		return st.suspects[0]
	}
	for _, s := range cr.segments {
		if s.base >= st.after && s.size > 0 && !s.lost(s.size) {
			return s
		}
	}
	return nil
}

// endScrub records the result of Run. It calls repair if the segment's abort index is broken.
func (cr *corruption) endScrub(s *Scrub, runErr error, repair func(*abortindex.Index) error) (found bool, err error) {
	st := &cr.scrub
	st.begun = false
	st.current = nil
	seg := s.segment
	if cr.err != nil {
		return false, cr.err
	}
	if s.truncations != cr.truncations || !slices.Contains(cr.segments, seg) {
		return false, nil // what was read may have been truncated or overwritten meanwhile
	}
	if broken := abortindex.Broken(runErr); broken != nil {
		return false, repair(broken)
	}
	if runErr != nil {
		if errors.Is(runErr, io.ErrUnexpectedEOF) || errors.Is(runErr, errFileMissing) {
			// The file has shrunk or disappeared since it was opened, so its records are lost.
			st.after = s.after
			return cr.examine(seg)
		}
		return false, fmt.Errorf("log %s: check segment %d: %w", cr.dir, seg.base, runErr)
	}
	if !s.done {
		st.current = s.segmentScrub
		return false, nil
	}
	cr.gaps.observe(s.checker.gaps)
	st.after = s.after
	if seg.size == s.checker.size {
		return cr.checked(seg, seg.size, s.checker.next, s.found)
	}
	// The segment was active and has grown. The new batches were verified when they were appended.
	if n := len(s.found); n > 0 && s.found[n-1].to == noOffset {
		s.found[n-1].to = s.end
	}
	return cr.checked(seg, seg.size, seg.next, s.found)
}
