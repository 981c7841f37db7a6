package log

import (
	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/pkg/ident"
)

// MaxAbortsPerRead limits the abort markers in the result of ReadCommitted. The list of aborted transactions can be
// longer by those that were open at its end.
const MaxAbortsPerRead = 1000

// AbortedTransaction instructs a consumer to skip a producer's transactional records from an offset up to its next
// abort marker.
type AbortedTransaction struct {
	ProducerID int64
	First      ident.Offset
}

// ReadCommitted is Read for a read_committed consumer, for which below must not exceed the last stable offset. It also
// returns the aborted transactions that overlap the chunk. Unlike Read it belongs to the owner, because compaction must
// not remove a marker between the 2 lookups.
func (l *Log) ReadCommitted(
	from ident.Offset, maxBytes int, below ident.Offset, minOne bool,
) (Chunk, []AbortedTransaction, error) {
	chunk, err := l.Read(from, maxBytes, below, minOne)
	if err != nil || chunk.Bytes == 0 {
		return chunk, nil, err
	}
	found, end, err := l.abortedBetween(from, chunk.Next, MaxAbortsPerRead)
	var aborted []AbortedTransaction
	for _, c := range found {
		aborted = append(aborted, AbortedTransaction{c.ProducerID, c.First})
	}
	if err == nil && end == chunk.Next {
		return chunk, aborted, nil
	}
	chunk.Release()
	if err != nil {
		return Chunk{First: from, Next: from}, nil, err
	}
	chunk, err = l.Read(from, maxBytes, end, minOne)
	return chunk, aborted, err
}

// abortedBetween returns the aborted transactions that overlap the offsets from one up to another, in the order of
// their markers. If the range has more than limit such markers, it is shortened to end after that many, and the new end
// is returned.
func (l *Log) abortedBetween(
	from, below ident.Offset, limit int,
) (found []abortindex.Transaction, end ident.Offset, err error) {
	for repaired := map[*abortindex.Index]bool{}; ; {
		found, end, err = l.searchAborts(from, below, limit)
		broken := abortindex.Broken(err)
		if broken == nil || l.err != nil || repaired[broken] {
			return found, end, err
		}
		if err := l.repairAborts(broken); err != nil {
			return nil, 0, err
		}
		repaired[broken] = true
	}
}

func (l *Log) searchAborts(from, below ident.Offset, limit int) ([]abortindex.Transaction, ident.Offset, error) {
	search := abortindex.Search{From: from, Below: below, Limit: limit}
	for i := l.indexHolding(from); i < len(l.segments) && !search.Complete; i++ {
		if err := search.In(&l.segments[i].aborts); err != nil {
			return nil, 0, err
		}
	}
	return search.Found, search.Below, nil
}

// repairAborts rebuilds an index that has become unreadable while the log was open. An error poisons the log.
func (l *Log) repairAborts(index *abortindex.Index) error {
	index.Invalidate()
	l.compactor.overtake() // it may have copied the broken entries
	err := l.completeSeals(l.active().base)
	if err == nil {
		err = l.corruption.examineAnd(func() error { return l.replayer.rebuild(nil) })
	}
	if err == nil {
		err = l.fsys.SyncDir(l.dir)
	}
	if err != nil {
		return l.poison("rebuild the abort index", err)
	}
	l.producers.ForgetMarkersBelow(l.active().next) // a snapshot has no offsets of markers
	return nil
}
