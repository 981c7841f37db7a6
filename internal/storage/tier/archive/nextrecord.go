package archive

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maxSearchedBlocks limits the downloads of one NextTimestamp.
const maxSearchedBlocks = 4

// BlocksFrom returns an object's blocks from the one that has an offset on, and the block before that one. If there is none,
// before has no timestamp and ends at the object's base. It downloads only the index.
func (h History) BlocksFrom(ctx context.Context, offset ident.Offset) (before layout.Block, blocks []layout.Block, err error) {
	object, index, err := h.indexAt(ctx, offset)
	if err != nil {
		return before, nil, err
	}
	first, last := index.Find(offset), index.Find(object.End-1)
	if before = (layout.Block{End: object.Base, MaxTimestamp: -1}); first > 0 && index.Blocks[first-1].End >= object.Base {
		before = index.Blocks[first-1]
	}
	index.Blocks[last].End = object.End // Further offsets belong to a discarded history.
	return before, index.Blocks[first : last+1], nil
}

// NextTimestamp returns the timestamp of the first record that a consumer receives from an offset on, and false if there is
// none below h.End. committed skips aborted records. It downloads an index and the block with the offset, and further blocks
// only while it finds no such record. job may be nil.
func (h History) NextTimestamp(ctx context.Context, from ident.Offset, committed bool, job *compression.Job) (int64, bool, error) {
	for range maxSearchedBlocks {
		batches, next, aborts, err := h.Read(ctx, layout.Selection{From: from, Below: h.End, MaxBytes: math.MaxInt32, MinOne: true})
		if err != nil {
			return 0, false, err
		}
		if !committed {
			aborts = nil
		}
		timestamp, found, err := firstCommitted(batches, aborts, from, job)
		if err != nil && !errors.Is(err, compression.ErrBusy) {
			err = fmt.Errorf("%w: the records from offset %d: %w", layout.ErrInvalid, from, err)
		}
		if err != nil || found || next >= h.End {
			return timestamp, found, err
		}
		from = next
	}
	return 0, false, log.ErrSearchLimit
}

func firstCommitted(
	batches []byte, aborts []log.Abort, from ident.Offset, job *compression.Job,
) (timestamp int64, found bool, err error) {
	for len(batches) > 0 && !found && err == nil {
		var one []byte
		var h batch.Header
		if one, batches, h, err = batch.Next(batches); err != nil || h.IsControl() || isAborted(h, aborts) {
			continue
		}
		err = batch.ScanTimestamps(one, h, job, func(offset ident.Offset, ts int64) bool {
			timestamp, found = ts, offset >= from
			return !found
		})
	}
	return timestamp, found, err
}

func isAborted(h batch.Header, aborts []log.Abort) bool {
	return h.IsTransactional() && slices.ContainsFunc(aborts, func(a log.Abort) bool {
		return a.ProducerID == h.ProducerID && a.First <= h.LastOffset() && h.BaseOffset < a.Marker
	})
}
