package archive

import (
	"context"
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// timeSearch visits the records in a range of offsets whose timestamps are at least least, which visit may raise.
type timeSearch struct {
	History
	from, below ident.Offset
	least       int64
	job         *compression.Job
	visit       func(log.TimestampOffset) (more bool)
	done        bool
}

func (s *timeSearch) extent(ctx context.Context, e layout.Extent) error {
	if s.done || e.MaxTimestamp < s.least || e.End <= s.from || e.Base >= s.below {
		return nil
	}
	if e.IsPage() {
		objects, err := s.Page(ctx, e)
		for i := 0; i < len(objects) && err == nil; i++ {
			err = s.extent(ctx, objects[i])
		}
		return err
	}
	index, err := s.Index(ctx, e)
	if err != nil {
		return err
	}
	below := min(s.below, e.End)
	for _, b := range index.Blocks[index.Find(s.from):] {
		if b.MaxTimestamp >= s.least {
			if err := s.scan(ctx, e, b, below); err != nil {
				return err
			}
		}
		if s.done || b.End >= below {
			break
		}
	}
	return nil
}

// scan reads the records, because the timestamp in a batch's header can be wrong.
func (s *timeSearch) scan(ctx context.Context, object layout.Extent, block layout.Block, below ident.Offset) error {
	data, err := s.block(ctx, object, block)
	for err == nil && len(data) > 0 && !s.done {
		var one []byte
		var h batch.Header
		if one, data, h, err = batch.Next(data); err != nil {
			return about(object, fmt.Errorf("%w: %w", layout.ErrInvalid, err))
		}
		err = batch.ScanTimestamps(one, h, s.job, func(offset ident.Offset, timestamp int64) bool {
			if timestamp >= s.least && offset >= s.from && offset < below {
				s.done = !s.visit(log.TimestampOffset{Timestamp: timestamp, Offset: offset, LeaderEpoch: h.LeaderEpoch})
			}
			return !s.done
		})
	}
	return err
}

// OffsetForTimestamp returns the first record in a range of offsets that is not older than a timestamp. job may be nil.
func (h History) OffsetForTimestamp(ctx context.Context, timestamp int64, from, below ident.Offset, job *compression.Job) (found log.TimestampOffset, ok bool, err error) {
	s := timeSearch{History: h, from: max(from, h.Start), below: below, least: timestamp, job: job}
	s.visit = func(record log.TimestampOffset) bool { found = record; return false }
	for i := 0; i < len(h.Extents) && err == nil; i++ {
		err = s.extent(ctx, h.Extents[i])
	}
	return found, s.done && err == nil, err
}

// MaxTimestamp returns the first record with the largest timestamp in a range of offsets, if that is at least least.
func (h History) MaxTimestamp(ctx context.Context, least int64, from, below ident.Offset, job *compression.Job) (found log.TimestampOffset, ok bool, err error) {
	s := timeSearch{History: h, from: max(from, h.Start), below: below, least: max(least, 0), job: job}
	for _, e := range h.Extents { // Without a lower bound, rising timestamps would make it read everything.
		if err = s.raiseBound(ctx, e); err != nil {
			return found, false, err
		}
	}
	s.visit = func(record log.TimestampOffset) bool {
		found, ok, s.least = record, true, record.Timestamp+1
		return s.least > record.Timestamp
	}
	for i := 0; i < len(h.Extents) && err == nil; i++ {
		err = s.extent(ctx, h.Extents[i])
	}
	return found, ok && err == nil, err
}

// raiseBound raises least to the largest timestamp of the objects and blocks of an extent that lie wholly within the range.
func (s *timeSearch) raiseBound(ctx context.Context, e layout.Extent) error {
	switch {
	case e.MaxTimestamp <= s.least || e.End <= s.from || e.Base >= s.below:
	case e.Base > s.from && e.End <= s.below: // The first batch of the first object can begin below its Base.
		s.least = e.MaxTimestamp
	case e.IsPage():
		objects, err := s.Page(ctx, e)
		for i := 0; i < len(objects) && err == nil; i++ {
			err = s.raiseBound(ctx, objects[i])
		}
		return err
	default:
		index, err := s.Index(ctx, e)
		if err != nil {
			return err
		}
		base := e.Base
		for _, b := range index.Blocks {
			if base > s.from && b.End <= min(s.below, e.End) {
				s.least = max(s.least, b.MaxTimestamp)
			}
			base = b.End
		}
	}
	return nil
}
