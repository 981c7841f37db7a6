package log

import (
	"errors"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// errEpochsWrong makes Open start again without the file of leader epochs.
var errEpochsWrong = errors.New("they contradict " + EpochCheckpointFile)

// laterEpochsWrongError is errEpochsWrong for a table that only batches above the log start contradict. A wrong
// recovery point causes that too, and the table's first entry can still disprove a wrong log start.
type laterEpochsWrongError struct{ table *epoch.Table }

func (laterEpochsWrongError) Error() string { return errEpochsWrong.Error() }

func (laterEpochsWrongError) Unwrap() error { return errEpochsWrong }

// epochCheck decides whether the file of leader epochs or a batch is wrong when they disagree.
//
// The leader epochs determine where followers truncate, so one wrong digit in their file could remove committed records
// or hide a divergence. Kafka's format has no checksum, and a batch's checksum does not cover its epoch, so a
// contradiction alone does not show which of the two is wrong.
type epochCheck struct {
	corruption *corruption
	table      *epoch.Table
	// segments are those that recovery does not scan. run searches them; the scan reports the others' contradictions
	// itself.
	segments []*segment
	// flushed is the offset up to which the table is complete. A crash may have lost its later entries.
	flushed ident.Offset
	// changed is set if the file differs from its checksum. Any contradiction is then taken for its fault.
	changed bool
	// start is where the log would start with this table. Batches below it may have any epoch. run sets it.
	start ident.Offset
}

// foundBatch is a batch that is not known to be corrupt.
type foundBatch struct {
	batch.Header
	segment *segment
	pos     int64
}

// run returns errEpochsWrong if the batches prove the table wrong. A batch that contradicts it without proving that is
// recorded as corrupt. The log's own table must still be empty.
func (c epochCheck) run() (err error) {
	c.start = c.corruption.start
	if entries := c.table.Entries(); len(entries) > 0 && entries[0].Start < c.start {
		// weighStart would believe the table, and make the records from there on readable again.
		c.start = entries[0].Start
		if c.changed {
			return errEpochsWrong
		}
	}
	// Every round that finds a contradiction records more corruption, which the next one skips.
	for again := true; again && err == nil; {
		err = c.corruption.examineAnd(func() error {
			b, err := c.firstContradiction()
			again = b != nil && err == nil
			if !again {
				return err
			}
			return c.resolve(b)
		})
	}
	return err
}

// resolve returns errEpochsWrong if one flipped bit in b cannot explain the contradiction. Otherwise it records
// corruption.
func (c epochCheck) resolve(b *foundBatch) error {
	// The batch's checksum or the offsets around it may show the flipped bit.
	if found, err := c.corruption.examine(b.segment); err != nil || found {
		return err
	}
	previous, err := c.lastBelow(b.BaseOffset)
	if err != nil {
		return err
	}
	if c.changed || c.contradicts(previous) || c.disprovedAt(b.segment, b.pos, b.segment.size) ||
		b.NextOffset() <= c.corruption.start {
		return c.wrongAt(b.BaseOffset)
	}
	// Between gaps, a batch with a flipped base offset looks intact and may span the start of an epoch.
	if c.splits(b) && !c.corruption.gaps.possible() {
		return c.wrongAt(b.BaseOffset)
	}
	cause := fmt.Errorf("%w: leader epoch %d contradicts %s", batch.ErrCorrupt, b.LeaderEpoch, EpochCheckpointFile)
	corrupt := bad{b.pos, b.pos + int64(b.Size()), b.BaseOffset, b.NextOffset(), cause}
	b.segment.setDamage(mergeBad(b.segment.damage(), []bad{corrupt}))
	return nil
}

// wrongAt returns the error for a table that the batch at an offset has disproved. Below the log start, one wrong digit
// in the first entry explains that, and believing the entry would bring back deleted records. The batch's epoch cannot
// rule this out, because deleted batches may have any epoch.
func (c epochCheck) wrongAt(o ident.Offset) error {
	if c.changed || o < c.corruption.cfg.StartOffset {
		return errEpochsWrong
	}
	return laterEpochsWrongError{c.table}
}

// firstContradiction checks the first and the last batch of each epoch. Epochs only rise, so the batches in between
// need not be read.
func (c epochCheck) firstContradiction() (*foundBatch, error) {
	boundaries := []ident.Offset{c.corruption.start, c.segments[len(c.segments)-1].next}
	for _, e := range c.table.Entries() {
		boundaries = append(boundaries, e.Start)
	}
	for _, o := range boundaries {
		for _, find := range []func(ident.Offset) (*foundBatch, error){c.lastBelow, c.firstFrom} {
			if b, err := find(o); err != nil || c.contradicts(b) {
				return b, err
			}
		}
	}
	return nil, nil
}

// disprovedAt reports whether the batch at pos and the next one in the log both contradict the table, which no single
// flipped bit in a batch explains. size is that of the segment's file.
func (c epochCheck) disprovedAt(s *segment, pos, size int64) bool {
	h, err := s.headerAt(pos, size)
	if err != nil || h.BaseOffset >= c.flushed || !c.contradicts(&foundBatch{Header: h}) {
		return false
	}
	var next batch.Header
	if after := pos + int64(h.Size()); after < size {
		next, err = s.headerAt(after, size)
	} else if behind := c.corruption.headersBehind(s, 1); len(behind) > 0 {
		next = behind[0]
	}
	if err != nil || next.BaseOffset < h.NextOffset() {
		return false
	}
	// A batch that was not flushed may begin an epoch that the table lacks, but not return to an earlier one.
	listed, _ := c.table.EpochAt(h.LastOffset())
	return next.LeaderEpoch < listed || next.BaseOffset < c.flushed && c.contradicts(&foundBatch{Header: next})
}

func (c epochCheck) contradicts(b *foundBatch) bool {
	if b == nil || b.NextOffset() <= c.start {
		return false
	}
	listed, ok := c.table.EpochAt(b.LastOffset())
	return ok && (listed != b.LeaderEpoch || c.splits(b))
}

// splits reports whether the table has an epoch start inside a batch.
func (c epochCheck) splits(b *foundBatch) bool {
	first, ok := c.table.EpochAt(max(b.BaseOffset, c.start))
	last, _ := c.table.EpochAt(b.LastOffset())
	return ok && first != last
}

// firstFrom returns the batch that holds an offset, or else the next one, or nil.
func (c epochCheck) firstFrom(o ident.Offset) (b *foundBatch, err error) {
	for _, s := range c.segments {
		if s.next <= o || s.lost(s.size) {
			continue
		}
		err := s.lookUp(s.size, func(f vfs.File, x *indexes) error {
			pos, _, err := s.locateBy(f, x, s.size, o)
			if err != nil || pos >= s.size {
				return err
			}
			h, err := readHeader(f, pos, s.size)
			b = &foundBatch{h, s, pos}
			return err
		})
		if b != nil || err != nil {
			return b, s.readError(err)
		}
	}
	return nil, nil
}

// lastBelow returns the last batch that lies entirely below an offset, or nil.
func (c epochCheck) lastBelow(o ident.Offset) (*foundBatch, error) {
	for _, s := range slices.Backward(c.segments) {
		if s.base >= o || s.lost(s.size) {
			continue
		}
		pos, _, err := s.locate(s.size, min(o, s.next))
		if err != nil {
			return nil, s.readError(err)
		}
		switch end, err := s.endBefore(s.size, pos); {
		case err != nil:
			return nil, s.readError(err)
		case end > s.base:
			return c.firstFrom(end - 1)
		}
	}
	return nil, nil
}
