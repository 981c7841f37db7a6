package log

import (
	"cmp"
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// examine checks a whole segment under the owner's lock, and reports whether it found new corruption.
func (cr *corruption) examine(s *segment) (found bool, err error) {
	f, err := s.acquire()
	if errors.Is(err, errFileMissing) {
		return cr.checked(s, 0, s.base, nil)
	}
	if err != nil {
		return false, err
	}
	defer f.release()
	size, err := f.file.Size()
	if err != nil {
		return false, err
	}
	c := cr.checkerOf(s)
	c.f = f.file
	c.size = min(c.size, size)
	var ranges []bad
	for c.pos < c.size {
		_, b, err := c.step()
		if err != nil {
			return false, err
		}
		if b != nil {
			ranges = append(ranges, *b)
		}
	}
	return cr.checked(s, c.size, c.next, ranges)
}

// examineAnd calls do, which reads batches. After a CorruptError it examines that segment and calls do again, which
// then skips the corrupt range.
func (cr *corruption) examineAnd(do func() error) error {
	err := do()
	for range cr.segments {
		var corrupt *CorruptError
		if !errors.As(err, &corrupt) {
			return err
		}
		i := slices.IndexFunc(cr.segments, func(s *segment) bool { return s.base == corrupt.Segment })
		if i < 0 {
			return err
		}
		if found, e := cr.examine(cr.segments[i]); e != nil || !found {
			return cmp.Or(e, err)
		}
		err = do()
	}
	return err
}

// checked records the result of checking the first size bytes of a segment, which end at offset next. Known corruption
// stays. It reports whether any is new.
func (cr *corruption) checked(s *segment, size int64, next ident.Offset, ranges []bad) (found bool, err error) {
	cr.scrub.suspects = slices.DeleteFunc(cr.scrub.suspects, func(x *segment) bool { return x == s })
	for i := range ranges {
		if b := &ranges[i]; b.to == noOffset { // of the active segment, whose end is known
			b.to = s.next
			next = s.next
		}
	}
	until, sealed := s.next, s != cr.active()
	if i := slices.Index(cr.segments, s) + 1; i > 0 && i < len(cr.segments) {
		until = cr.segments[i].base
	}
	if n := len(ranges); n > 0 && size < s.size && ranges[n-1].end == size {
		// Keep one range, so that a truncation after it removes all of it.
		ranges[n-1].end = s.size
		ranges[n-1].to = until
	} else if size == s.size && sealed && !cr.gaps.mayEnd(s, until, next) || size < s.size {
		ranges = append(ranges, bad{size, s.size, next, until, missing(s.base, next, until)})
		if size == s.size {
			s.next = next
		}
	}
	ranges = slices.DeleteFunc(ranges, func(b bad) bool { return b.stray() && b.pos == b.end })
	known := s.damage()
	ranges = mergeBad(known, ranges)
	s.setDamage(ranges)
	return !sameBad(known, ranges), cr.save()
}

// checkerOf returns a checker for a segment's present content. The caller sets its file.
func (cr *corruption) checkerOf(s *segment) *checker {
	c := &checker{
		base: s.base, size: s.size, limit: noOffset, noGaps: cr.cfg.StopOnCorruption, gaps: cr.gaps.possible(),
		following: cr.epochBehind(s), start: cr.start, next: s.base, epoch: ident.UnknownEpoch,
	}
	if s != cr.active() {
		c.limit = s.next
	}
	if table, err := epoch.New(cr.epochs.Entries()); err == nil && len(cr.epochs.Entries()) > 0 {
		start := cr.start
		c.epochAt = func(o ident.Offset) (ident.Epoch, bool) {
			if o < start {
				return 0, false
			}
			return table.EpochAt(o)
		}
	}
	return c
}

// epochBehind returns the leader epoch that the last batch of a segment cannot exceed, or UnknownEpoch.
func (cr *corruption) epochBehind(s *segment) ident.Epoch {
	i := slices.Index(cr.segments, s) + 1
	if i == 0 || i == len(cr.segments) {
		return ident.UnknownEpoch
	}
	end := cr.segments[i].base
	if i == 1 { // undoMisreading may have moved that batch out of the log
		if h, ok := cr.firstSuperseded(end); ok {
			return h.LeaderEpoch
		}
	}
	next := cr.headersBehind(s, 2)
	switch {
	case len(next) == 0 || next[0].BaseOffset < end:
		return ident.UnknownEpoch
	case next[0].BaseOffset == end:
		return next[0].LeaderEpoch
	}
	// The first batch after a gap may be the flipped one, so the second must not contradict it. Without a second,
	// either side of the gap may be wrong. Blaming the earlier batch truncates nothing.
	return max(next[0].LeaderEpoch, next[len(next)-1].LeaderEpoch)
}

// firstSuperseded returns the first batch that was moved aside at an offset. It confirms the epoch of the batch before
// it.
func (cr *corruption) firstSuperseded(o ident.Offset) (batch.Header, bool) {
	f, err := cr.fsys.OpenFile(filepath.Join(cr.dir, logfile.Name(o, supersededSuffix)), os.O_RDONLY, 0)
	if err != nil {
		return batch.Header{}, false
	}
	h, err := readHeader(f, 0, math.MaxInt64)
	return h, errors.Join(err, f.Close()) == nil
}
