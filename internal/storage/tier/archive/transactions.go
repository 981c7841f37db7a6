package archive

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Only finished transactions are uploaded, but their markers can lie beyond the manifest's end. A log that continues
// there must repeat those markers. Otherwise every copy of it would take a producer's next marker for the outcome.

// openTransactions has the transactions without a marker in a run of batches, by producer id.
type openTransactions map[int64]layout.Transaction

// add applies the next batch. Applying the latest batches a second time leads to the same result.
func (open openTransactions) add(h batch.Header) {
	if !h.IsTransactional() {
		return
	} else if h.IsControl() {
		delete(open, h.ProducerID)
		return
	}
	t, known := open[h.ProducerID]
	if !known {
		t = layout.Transaction{ProducerID: h.ProducerID, First: h.BaseOffset}
	}
	t.ProducerEpoch = h.ProducerEpoch
	open[h.ProducerID] = t
}

// first returns the lowest offset of the transactions, or nil.
func (open openTransactions) first() (first *ident.Offset) {
	for _, t := range open {
		if first == nil || t.First < *first {
			first = new(t.First)
		}
	}
	return first
}

// decide returns the transactions with their outcomes, given the aborts that overlap the last batch, which ends at end.
func (open openTransactions) decide(aborts []log.Abort, end ident.Offset) []layout.Transaction {
	for _, abort := range layout.Overlapping(aborts, end, end) {
		t := open[abort.ProducerID]
		t.ProducerID, t.First, t.Aborted = abort.ProducerID, abort.First, true
		open[abort.ProducerID] = t
	}
	list := slices.AppendSeq([]layout.Transaction{}, maps.Values(open))
	slices.SortFunc(list, func(a, b layout.Transaction) int { return cmp.Compare(a.First, b.First) })
	return list
}

// openAtEnd returns Manifest.Open, or else derives it from the last object. That finds every aborted transaction, and
// the committed ones that have a record in its readable part.
func (h History) openAtEnd(ctx context.Context) ([]layout.Transaction, error) {
	if h.Open != nil || h.Start == h.End {
		return h.Open, nil
	}
	object, index, err := h.indexAt(ctx, h.End-1)
	if errors.Is(err, layout.ErrInvalid) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	open := openTransactions{}
	for _, block := range index.Blocks[:index.Find(h.End-1)+1] {
		data, err := h.block(ctx, object, block)
		if errors.Is(err, layout.ErrInvalid) {
			clear(open) // The block may have their markers.
			continue
		} else if err != nil {
			return nil, err
		}
		for len(data) > 0 {
			_, rest, header, err := batch.Next(data)
			if err != nil || header.BaseOffset >= h.End {
				break
			}
			open.add(header)
			data = rest
		}
	}
	return open.decide(index.Aborts, h.End), nil
}

// decidedBelow lowers the offset at which a backup is cut, so that it keeps no record whose outcome may differ in the
// log. The log has lost the markers from there on, and may get others. Such records are then uploaded again.
func (a *Archiver) decidedBelow(ctx context.Context, m *layout.Manifest, cut ident.Offset) (ident.Offset, error) {
	var aborts []log.Abort
	below := cut
	err := a.o.Replica(func(r exec.Archive) (err error) {
		below = min(below, r.State().FirstOpen)
		aborts, _, err = r.Log().Aborts(cut-1, cut, math.MaxInt32)
		return err
	})
	if err != nil {
		return 0, err
	}
	if _, index, err := a.history(m).indexAt(ctx, cut-1); err == nil {
		aborts = append(aborts, index.Aborts...)
	} else if !errors.Is(err, layout.ErrInvalid) {
		return 0, err
	}
	for _, abort := range layout.Overlapping(aborts, cut, cut) {
		below = min(below, abort.First)
	}
	return below, nil
}
