package log

import (
	"math"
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
func (l *Log) VisibleEnd(floor, stable ident.Offset, asOwner func(func())) (ident.Offset, error) {
	floor = max(floor, l.view.Load().start)
	end, budget := stable, MaxTailBatches
	// Batches can only be read forwards, so the search reads windows of doubling size, from the last to the first.
	for size := ident.Offset(1); end > floor; size *= 2 {
		from := max(end-size, floor)
		headers, complete, err := l.headersBetween(from, end, budget)
		if !complete {
			return end, err
		}
		budget -= len(headers)
		if len(headers) > 0 {
			from = min(from, headers[0].BaseOffset)
		}
		headers = slices.DeleteFunc(headers, func(h batch.Header) bool { return h.IsControl() || h.NumRecords == 0 })
		if len(headers) > 0 && headers[len(headers)-1].IsTransactional() {
			asOwner(func() { headers, err = l.withoutAborted(headers) })
		}
		if len(headers) > 0 {
			return headers[len(headers)-1].NextOffset(), err
		}
		end = max(from, floor)
	}
	return end, nil
}

// headersBetween returns the headers of the batches that hold the offsets from one up to another. complete is false if
// there are more than limit, or if some cannot be read.
func (l *Log) headersBetween(from, below ident.Offset, limit int) (headers []batch.Header, complete bool, err error) {
	chunk, err := l.Read(from, math.MaxInt32, below, true)
	if err != nil {
		return nil, false, err
	}
	defer chunk.Release()
	buf := lookUpBuffers.Get().(*[]byte)
	defer lookUpBuffers.Put(buf)
	for _, r := range chunk.Ranges {
		reader := headerReader{f: r.File, size: r.Pos + int64(r.Len), buf: *buf}
		for pos := r.Pos; pos < reader.size; {
			h, err := reader.at(pos)
			if err != nil || len(headers) == limit {
				return nil, false, err
			}
			headers, pos = append(headers, h), pos+int64(h.Size())
		}
	}
	return headers, chunk.Bytes == 0 || chunk.Next >= below, nil
}

// withoutAborted removes the batches of aborted transactions from headers, which are in order. It belongs to the owner.
func (l *Log) withoutAborted(headers []batch.Header) ([]batch.Header, error) {
	found, _, err := l.abortedBetween(headers[0].BaseOffset, headers[len(headers)-1].NextOffset(), MaxTailBatches)
	return slices.DeleteFunc(headers, abortindex.NewSet(found).Contains), err
}
