package log

import (
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// MaxTailBatches limits the batch headers that one call of VisibleEnd reads.
const MaxTailBatches = 2000

// VisibleEnd returns the offset after the last record that a read_committed consumer receives between floor and stable,
// or floor if it receives none. stable must not exceed the last stable offset. The result is too high if the search
// ends at MaxTailBatches or at an error, but never too low.
//
// It runs concurrently with the owner, and calls asOwner only to read the abort indexes. asOwner may skip the call if
// the log is closed.
func (af *abortFinder) VisibleEnd(floor, stable ident.Offset, asOwner func(func())) (ident.Offset, error) {
	floor = max(floor, af.view.Load().start)
	end, budget := stable, MaxTailBatches
	// Batches can only be read forwards, so the search reads windows of doubling size, from the last to the first.
	for size := ident.Offset(1); end > floor; size *= 2 {
		from := max(end-size, floor)
		headers, complete, err := af.reader.headersBetween(from, end, budget)
		if !complete {
			return end, err
		}
		budget -= len(headers)
		if len(headers) > 0 {
			from = min(from, headers[0].BaseOffset)
		}
		headers = slices.DeleteFunc(headers, func(h batch.Header) bool { return h.IsControl() || h.NumRecords == 0 })
		if len(headers) > 0 && headers[len(headers)-1].IsTransactional() {
			asOwner(func() { headers, err = af.withoutAborted(headers) })
		}
		if len(headers) > 0 {
			return headers[len(headers)-1].NextOffset(), err
		}
		end = max(from, floor)
	}
	return end, nil
}

// withoutAborted removes the batches of aborted transactions from headers, which are in order. It belongs to the owner.
func (af *abortFinder) withoutAborted(headers []batch.Header) ([]batch.Header, error) {
	found, _, err := af.between(headers[0].BaseOffset, headers[len(headers)-1].NextOffset(), MaxTailBatches)
	return slices.DeleteFunc(headers, abortindex.NewSet(found).Contains), err
}
