package log

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// bad is a range of a segment's bytes whose records are corrupt, together with the offsets that are lost with it. It
// has no bytes where records are missing between 2 batches or segments.
type bad struct {
	pos, end int64
	from, to ident.Offset
	err      error
}

// stray reports whether no offset is lost with the bytes.
func (b bad) stray() bool { return b.from >= b.to }

// noOffset is an unknown offset.
const noOffset = ident.Offset(-1)

const maxOffset = ident.Offset(1<<63 - 1)

// Damage is a range of offsets whose records are corrupt: their bytes changed, or a file is missing or too short. They
// are never read, but the records before and after them are.
type Damage struct {
	From, To ident.Offset // To is exclusive
	Err      error        // the cause; nil if the range was found before the last restart
}

// String formats the range for log messages.
func (d Damage) String() string {
	if d.Err == nil {
		return fmt.Sprintf("offsets %d to %d are corrupt", d.From, d.To-1)
	}
	return fmt.Sprintf("offsets %d to %d are corrupt: %v", d.From, d.To-1, d.Err)
}

// CorruptError reports that a lookup found malformed bytes in place of a batch. It matches ErrCorrupt. Pass it to
// Suspect to have the segment checked.
type CorruptError struct {
	Dir     string
	Segment ident.Offset // base offset
	Err     error
}

// Error returns the location and the cause.
func (e *CorruptError) Error() string {
	return fmt.Sprintf("log %s, segment %d: %v: %v", e.Dir, e.Segment, ErrCorrupt, e.Err)
}

// Unwrap makes it ErrCorrupt.
func (e *CorruptError) Unwrap() []error { return []error{ErrCorrupt, e.Err} }

func isCorrupt(err error) bool {
	return errors.Is(err, batch.ErrCorrupt) || errors.Is(err, batch.ErrTruncated) ||
		errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, errFileMissing)
}

// readError adds the location to the error of a read, and turns malformed content into a CorruptError.
func (s *segment) readError(err error) error {
	var corrupt *CorruptError
	switch {
	case err == nil, errors.Is(err, errSegmentGone):
		return err
	case errors.As(err, &corrupt):
		return err
	case isCorrupt(err), errors.Is(err, batch.ErrCompression):
		return &CorruptError{s.dir, s.base, err}
	}
	return fmt.Errorf("log %s: %w", s.dir, err)
}

func (s *segment) damage() []bad {
	if p := s.bad.Load(); p != nil {
		return *p
	}
	return nil
}

func (s *segment) setDamage(list []bad) {
	if len(list) == 0 {
		s.bad.Store(nil)
		return
	}
	s.bad.Store(&list)
}

func (s *segment) corruptBetween(from, to ident.Offset) bool {
	return slices.ContainsFunc(s.damage(), func(b bad) bool { return b.from < to && b.to > from })
}

// lost reports whether all of the first size bytes are corrupt. The file may then be missing.
func (s *segment) lost(size int64) bool { return skipBad(s.damage(), 0) >= size }

// mergeBad joins 2 lists and merges the ranges that overlap.
func mergeBad(a, b []bad) []bad {
	all := append(slices.Clone(a), b...)
	slices.SortFunc(all, func(x, y bad) int { return cmp.Or(cmp.Compare(x.pos, y.pos), cmp.Compare(x.from, y.from)) })
	merged := all[:0]
	for _, x := range all {
		if n := len(merged); n > 0 && (x.pos < merged[n-1].end || x.from < merged[n-1].to) {
			m := &merged[n-1]
			m.end = max(m.end, x.end)
			m.from = min(m.from, x.from)
			m.to = max(m.to, x.to)
			continue
		}
		merged = append(merged, x)
	}
	return merged
}

// badBelow returns the parts of the ranges that lie below an offset.
func badBelow(list []bad, end ident.Offset) (below []bad) {
	for _, b := range list {
		if b.from < end {
			b.to = min(b.to, end)
			below = append(below, b)
		}
	}
	return below
}

// sameBad compares 2 lists, apart from the causes.
func sameBad(x, y []bad) bool {
	return slices.EqualFunc(x, y, func(a, b bad) bool {
		return a.pos == b.pos && a.end == b.end && a.from == b.from && a.to == b.to
	})
}

// skipBad returns the first position at or after pos that is not corrupt.
func skipBad(list []bad, pos int64) int64 {
	for _, b := range list { // in order, and one may begin where another ends
		if pos >= b.pos && pos < b.end {
			pos = b.end
		}
	}
	return pos
}

// skipStray returns the position after any corrupt bytes that begin a segment and contain no offset.
func skipStray(list []bad) (pos int64) {
	for _, b := range list {
		if b.pos == pos && b.stray() {
			pos = b.end
		}
	}
	return pos
}

// stopsAt returns the corrupt range at pos, or nil.
func stopsAt(list []bad, pos int64) *bad {
	for i := range list {
		if b := &list[i]; pos >= b.pos && (pos < b.end || pos == b.pos) {
			return b
		}
	}
	return nil
}

func missing(base, from, to ident.Offset) error {
	return fmt.Errorf("segment %d ends at offset %d, but the next begins at %d: a file is missing or truncated",
		base, from, to)
}
