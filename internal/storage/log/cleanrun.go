package log

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Clean is a compaction run between BeginClean and EndClean. Its methods may run concurrently with the log's owner, but
// not with each other or with CommitClean.
type Clean struct {
	fsys     vfs.FS
	dir      string
	settings Settings
	options  CleanOptions

	// end is where the run's segments end. A truncation at or below it sets overtaken.
	end       ident.Offset
	overtaken atomic.Bool
	// truncatedTo is the lowest truncation during the run. It belongs to the owner.
	truncatedTo ident.Offset

	filter cleanFilter
	mapped bool
	// segments are the log's oldest at BeginClean. Retention may delete a prefix of them at any time. Those before next
	// are staged, committed or deleted.
	segments []segmentView
	next     int
	// aborts describes the abort indexes of the segments.
	aborts map[*segment]abortindex.View
	// staged groups await CommitClean, in offset order.
	staged  []*cleanedGroup
	unpaced int // bytes not yet passed to Pace

	// Stats describe the run so far.
	Stats CleanStats
}

// HoldTombstones makes later steps keep expired tombstones and markers from an offset on, for a replica that lacks
// them.
func (c *Clean) HoldTombstones(from ident.Offset) { c.filter.holdFrom = from }

// basis returns the end of the history on which the run's decisions rest.
func (c *Clean) basis() ident.Offset {
	if t := &c.filter.transactions; t.met {
		return t.reliedOn
	}
	return c.Stats.To
}

// Run does all remaining steps without committing them, so it needs room for a copy of the log.
func (c *Clean) Run() error {
	for {
		if more, err := c.Step(); !more {
			return err
		}
	}
}

// Step maps the keys when it is first called, and then rewrites one group of segments in each call. more is false after
// the last step or an error. ErrCorrupt reports corrupt records, ErrOffsetMapFull a map that is too small for one
// batch, and ErrNoRoom too little free space.
func (c *Clean) Step() (more bool, err error) {
	if !c.mapped {
		c.mapped = true
		if err = c.removeLeftovers(); err == nil {
			err = c.mapKeys()
		}
		return err == nil, err
	}
	if c.overtaken.Load() {
		return false, errOvertaken
	}
	for c.next < len(c.segments) && c.segments[c.next].gone.Load() {
		c.next++
	}
	if c.next == len(c.segments) {
		return false, c.pace(0, true)
	}
	err = c.rewriteNext()
	if errors.Is(err, errSegmentGone) {
		err = nil // retention deleted a part of the group; the next step begins after that part
	}
	return err == nil, err
}

// removeLeftovers removes the files of an aborted run. After a crash, they would mark this run's swap as not begun.
func (c *Clean) removeLeftovers() error {
	entries, err := c.fsys.ReadDir(c.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), cleanedSuffix) {
			if err := c.fsys.Remove(filepath.Join(c.dir, e.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}

// pace reports the bytes read and written, and ends a run that was overtaken.
func (c *Clean) pace(bytes int, all bool) error {
	if c.overtaken.Load() {
		return errOvertaken
	}
	c.unpaced += bytes
	if c.options.Pace == nil || c.unpaced < scanBytes && !all {
		return nil
	}
	bytes, c.unpaced = c.unpaced, 0
	return c.options.Pace(bytes)
}

// each verifies every batch of a segment and calls f for it. last is set for the segment's last batch.
func (c *Clean) each(s segmentView, f func(raw []byte, h batch.Header, pos int64, last bool) error) error {
	return c.eachFrom(s, 0, s.base, f)
}

// eachFrom is each for the batches from a position on, whose offsets are at least least.
func (c *Clean) eachFrom(
	s segmentView, pos int64, least ident.Offset, f func(raw []byte, h batch.Header, pos int64, last bool) error,
) error {
	file, err := s.acquire()
	if err != nil {
		return err
	}
	defer file.release()
	r := batchReader{f: file.file, size: s.size, buf: make([]byte, min(cleanBytes, s.size))}
	for pos < s.size {
		raw, h, err := r.at(pos)
		if err == nil {
			err = batch.VerifyCRC(raw, h)
		}
		// The checksum omits the base offset, which decides which value of a key is the latest.
		if err == nil && (h.BaseOffset < least || h.NextOffset() > s.next) {
			err = fmt.Errorf("%w: offsets %d to %d are out of order", batch.ErrCorrupt, h.BaseOffset, h.LastOffset())
		}
		if err != nil {
			return s.readError(fmt.Errorf("compaction at position %d: %w", pos, err))
		}
		c.Stats.BytesRead += int64(len(raw))
		if err := c.pace(len(raw), false); err != nil {
			return err
		}
		next := pos + int64(len(raw))
		if err := f(raw, h, pos, next == s.size); err != nil {
			return err
		}
		pos, least = next, h.NextOffset()
	}
	return nil
}

// cleanBytes is the size of a read or write.
const cleanBytes = 1 << 20

// mapKeys fills the map from the dirty section. If the map becomes full, the run ends at that batch.
func (c *Clean) mapKeys() error {
	f := &c.filter
	for i, s := range c.segments {
		if s.next <= c.Stats.From {
			continue
		}
		err := c.each(s, func(raw []byte, h batch.Header, _ int64, _ bool) error { return f.note(raw, h) })
		if err != nil && !errors.Is(err, errSegmentGone) && !errors.Is(err, errMapFull) {
			return err
		}
		if c.Stats.MapFull {
			c.segments = c.segments[:i+1]
			break
		}
	}
	return nil
}

// groupSize returns how many segments from next on become one: as many as fit into a segment at their present sizes, as
// in Kafka, and as the volume has room for.
func (c *Clean) groupSize() (int, error) {
	room, err := c.roomNow()
	if err != nil {
		return 0, err
	}
	rest := c.segments[c.next:]
	var bytes, indexBytes int64
	for n, s := range rest {
		x, err := s.index(s.size)
		if err != nil {
			return 0, s.readError(err)
		}
		bytes += s.size
		indexBytes += int64(max(len(*x.offsets.Load())*offsetEntryBytes, len(*x.times.Load())*timeEntryBytes))
		full := bytes > min(c.settings.SegmentBytes, room) || indexBytes > c.settings.IndexBytes
		if full || s.next-1-rest[0].base > math.MaxInt32 {
			return max(n, 1), nil
		}
	}
	return len(rest), nil
}

// rewriteNext writes and stages the next group.
func (c *Clean) rewriteNext() error {
	n, err := c.groupSize()
	if err != nil {
		return err
	}
	g := c.newGroup(c.segments[c.next].base, c.next, n)
	defer g.releaseRoom()
	if err := c.rewrite(g); err != nil {
		g.discard()
		return err
	}
	c.next += n
	c.staged = append(c.staged, g)
	return nil
}

func (c *Clean) rewrite(g *cleanedGroup) error {
	for i, s := range g.sources {
		if err := c.rewriteSegment(g, s, i == len(g.sources)-1); err != nil {
			return err
		}
	}
	g.tombstonesBelow = c.filter.removedBelow
	return g.finish()
}

func (c *Clean) rewriteSegment(g *cleanedGroup, s segmentView, lastOfGroup bool) error {
	aborts := c.aborts[s.segment].Reader()
	defer aborts.Close()
	return c.each(s, func(raw []byte, h batch.Header, pos int64, last bool) error {
		kept, err := c.filter.apply(raw, h, last && lastOfGroup)
		if err == nil && kept != nil && h.IsControl() {
			err = g.copyAbort(s.segment, aborts, h.BaseOffset)
		}
		g.settled = g.settled || h.IsTransactional()
		if err != nil {
			return err
		}
		return g.add(raw, kept, pos)
	})
}
