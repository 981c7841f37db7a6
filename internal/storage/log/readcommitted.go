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

// abortFinder serves read_committed consumers from the segments' abort indexes, and rebuilds an index that fails its
// checksum. The owner's lock guards it.
type abortFinder struct {
	*store
	reader     *reader
	replayer   *replayer
	corruption *corruption
	seals      *sealQueue
}

// ReadCommitted is Read for a read_committed consumer, for which below must not exceed the last stable offset. It also
// returns the aborted transactions that overlap the chunk. Unlike Read it belongs to the owner, because compaction must
// not remove a marker between the 2 lookups.
func (af *abortFinder) ReadCommitted(
	from ident.Offset, maxBytes int, below ident.Offset, minOne bool,
) (Chunk, []AbortedTransaction, error) {
	chunk, err := af.reader.Read(from, maxBytes, below, minOne)
	if err != nil || chunk.Bytes == 0 {
		return chunk, nil, err
	}
	found, end, err := af.between(from, chunk.Next, MaxAbortsPerRead)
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
	chunk, err = af.reader.Read(from, maxBytes, end, minOne)
	return chunk, aborted, err
}

// between returns the aborted transactions that overlap the offsets from one up to another, in the order of
// their markers. If the range has more than limit such markers, it is shortened to end after that many, and the new end
// is returned.
func (af *abortFinder) between(
	from, below ident.Offset, limit int,
) (found []abortindex.Transaction, end ident.Offset, err error) {
	for repaired := map[*abortindex.Index]bool{}; ; {
		found, end, err = af.search(from, below, limit)
		broken := abortindex.Broken(err)
		if broken == nil || af.err != nil || repaired[broken] {
			return found, end, err
		}
		if err := af.repair(broken); err != nil {
			return nil, 0, err
		}
		repaired[broken] = true
	}
}

func (af *abortFinder) search(from, below ident.Offset, limit int) ([]abortindex.Transaction, ident.Offset, error) {
	search := abortindex.Search{From: from, Below: below, Limit: limit}
	for i := af.indexHolding(from); i < len(af.segments) && !search.Complete; i++ {
		if err := search.In(&af.segments[i].aborts); err != nil {
			return nil, 0, err
		}
	}
	return search.Found, search.Below, nil
}

// repair rebuilds an index that has become unreadable while the log was open. An error poisons the log.
func (af *abortFinder) repair(index *abortindex.Index) error {
	index.Invalidate()
	return af.replay(func() error { return af.replayer.rebuild(nil) })
}

// replay rebuilds the stale indexes of an open log, and its producer state. An error poisons the log.
func (af *abortFinder) replay(rebuild func() error) error {
	af.replayer.compactor.overtake() // it may have copied the stale entries
	err := af.seals.complete(af.active().base)
	if err == nil {
		err = af.corruption.examineAnd(rebuild)
	}
	if err == nil {
		err = af.fsys.SyncDir(af.dir)
	}
	if err != nil {
		return af.poison("rebuild the abort index", err)
	}
	af.producers.ForgetMarkersBelow(af.active().next) // a snapshot has no offsets of markers
	return nil
}

// Abort is an aborted transaction, from its first record to its marker.
type Abort struct {
	ProducerID    int64
	First, Marker ident.Offset
}

// Aborts returns the aborted transactions that overlap a range below the last stable offset. If the range has more than
// limit markers, it is shortened. It belongs to the owner.
func (af *abortFinder) Aborts(from, below ident.Offset, limit int) (aborts []Abort, end ident.Offset, err error) {
	found, end, err := af.between(from, below, limit)
	for _, c := range found {
		aborts = append(aborts, Abort{c.ProducerID, c.First, c.Marker})
	}
	return aborts, end, err
}
