package log

import (
	"cmp"
	"errors"
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// MaxAbortsPerRead limits the abort markers in the result of ReadCommitted. The list of aborted transactions can be longer
// by those that were open at its end.
const MaxAbortsPerRead = 1000

// AbortedTransaction instructs a consumer to skip a producer's transactional records from an offset up to its next abort marker.
type AbortedTransaction struct {
	ProducerID int64
	First      ident.Offset
}

// ReadCommitted is Read for a read_committed consumer, for which below must not exceed the last stable offset. It also
// returns the aborted transactions that overlap the chunk. Unlike Read it belongs to the owner, because compaction must not
// remove a marker between the 2 lookups.
func (l *Log) ReadCommitted(from ident.Offset, maxBytes int, below ident.Offset, minOne bool) (Chunk, []AbortedTransaction, error) {
	chunk, err := l.Read(from, maxBytes, below, minOne)
	if err != nil || chunk.Bytes == 0 {
		return chunk, nil, err
	}
	found, end, err := l.abortedBetween(from, chunk.Next, MaxAbortsPerRead)
	var aborted []AbortedTransaction
	for _, c := range found {
		aborted = append(aborted, AbortedTransaction{c.producerID, c.first})
	}
	if err == nil && end == chunk.Next {
		return chunk, aborted, nil
	}
	if chunk.Release(); err != nil {
		return Chunk{First: from, Next: from}, nil, err
	}
	chunk, err = l.Read(from, maxBytes, end, minOne)
	return chunk, aborted, err
}

// abortedBetween returns the aborted transactions that overlap the offsets from one up to another, in the order of their
// markers. If the range has more than limit such markers, it is shortened to end after that many, and the new end is returned.
func (l *Log) abortedBetween(from, below ident.Offset, limit int) (found []completion, end ident.Offset, err error) {
	for repaired := map[*segment]bool{}; ; {
		found, end, err = l.searchAborts(from, below, limit)
		broken, ok := errors.AsType[*abortIndexError](err)
		if !ok || !isBrokenIndex(err) || l.err != nil || repaired[broken.segment] {
			return found, end, err
		}
		if err := l.repairAborts(broken.segment); err != nil {
			return nil, 0, err
		}
		repaired[broken.segment] = true
	}
}

func (l *Log) searchAborts(from, below ident.Offset, limit int) (found []completion, end ident.Offset, err error) {
	complete := false
	search := func(s *segment) error {
		r := abortReader{segment: s, blocks: s.aborts.blocks}
		defer r.close()
		for i := r.blocks.firstFrom(from); i < len(r.blocks) && !complete; i++ {
			b := r.blocks[i]
			if b.lowestFirst < below { // One long transaction keeps the search going, but the blocks on its way are not read.
				entries, err := r.block(i)
				if err != nil {
					return err
				}
				for _, c := range entries {
					if c.marker >= from && c.first < below {
						if found = append(found, c); len(found) == limit {
							below = min(below, c.marker+1)
						}
					}
				}
			}
			complete = b.stableAfter >= below
		}
		return nil
	}
	for i := l.indexHolding(from); i < len(l.segments) && !complete; i++ {
		if err := search(l.segments[i]); err != nil {
			return nil, 0, err
		}
	}
	return found, below, nil
}

// abortSet has aborted transactions, sorted by producer id and marker.
type abortSet []completion

func byProducerAndMarker(a, b completion) int {
	return cmp.Or(cmp.Compare(a.producerID, b.producerID), cmp.Compare(a.marker, b.marker))
}

// newAbortSet sorts its argument in place.
func newAbortSet(aborted []completion) abortSet {
	slices.SortFunc(aborted, byProducerAndMarker)
	return aborted
}

// contains reports whether a batch of records belongs to one of the transactions.
func (a abortSet) contains(h batch.Header) bool {
	if !h.IsTransactional() {
		return false
	}
	i, _ := slices.BinarySearchFunc(a, completion{producerID: h.ProducerID, marker: h.BaseOffset}, byProducerAndMarker)
	return i < len(a) && a[i].producerID == h.ProducerID && a[i].first <= h.LastOffset()
}
