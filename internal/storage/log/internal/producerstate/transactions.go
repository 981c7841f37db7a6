package producerstate

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// transactions tracks the transactions that limit the last stable offset.
type transactions struct {
	// open has the producers with an open transaction, by its first offset. They are never evicted or expired.
	open []*producer
	// ended has the transactions that were the oldest open one when their markers were appended, until the high
	// watermark passes those markers. Recovery leaves it empty. That can expose a transaction before its marker is
	// replicated, which is safe: the coordinator had decided the outcome before it sent the marker.
	ended []abortindex.Transaction
	// untracked is an offset below which ended may lack markers for that reason.
	untracked ident.Offset
	// forgottenMarker is the latest marker of any producer that has been dropped since.
	forgottenMarker ident.Offset
	// flushedStable is the last stable offset of the flushed records. Compaction stays below it, because a power loss
	// can take a commit marker and the coordinator's decision, and the transaction would then be aborted.
	flushedStable ident.Offset
}

// Outcome is how a batch ends its producer's transaction.
type Outcome uint8

// A batch that ends no transaction is Undecided.
const (
	Undecided Outcome = iota
	Committed
	Aborted
)

func byFirstOffset(s *producer, first ident.Offset) int { return cmp.Compare(s.txnFirst, first) }

func (t *transactions) begin(s *producer) {
	i, _ := slices.BinarySearchFunc(t.open, s.txnFirst, byFirstOffset)
	t.open = slices.Insert(t.open, i, s)
}

func (t *transactions) end(s *producer, marker ident.Offset) abortindex.Transaction {
	i, _ := slices.BinarySearchFunc(t.open, s.txnFirst, byFirstOffset)
	i += slices.Index(t.open[i:], s)
	t.open = slices.Delete(t.open, i, i+1)
	c := abortindex.Transaction{ProducerID: s.id, First: s.txnFirst, Marker: marker, StableAfter: marker + 1}
	s.txnFirst = -1
	if len(t.open) > 0 {
		c.StableAfter = t.open[0].txnFirst
	}
	return c
}

// awaitHighWatermark adds a transaction to ended if it was the oldest open one.
func (t *transactions) awaitHighWatermark(c abortindex.Transaction) {
	if c.First < c.StableAfter {
		t.ended = append(t.ended, c)
	}
}

// stableAtEnd returns the last stable offset of a log that is replicated to its end.
func (t *transactions) stableAtEnd(end ident.Offset) ident.Offset {
	if len(t.open) > 0 {
		return t.open[0].txnFirst
	}
	return end
}

// endedFrom returns the part of ended whose markers are at or above an offset.
func (t *transactions) endedFrom(offset ident.Offset) []abortindex.Transaction {
	i, _ := slices.BinarySearchFunc(t.ended, offset, func(c abortindex.Transaction, o ident.Offset) int {
		return cmp.Compare(c.Marker, o)
	})
	return t.ended[i:]
}

// truncated forgets the markers from an offset on.
func (t *transactions) truncated(end ident.Offset) {
	t.ended = slices.DeleteFunc(t.ended, func(c abortindex.Transaction) bool { return c.Marker >= end })
	t.forgottenMarker = min(t.forgottenMarker, end-1)
	t.flushedStable = min(t.flushedStable, end)
	t.untracked = min(t.untracked, end)
}

// ForgetStable frees the transactions whose markers are below the high watermark.
func (p *State) ForgetStable(highWatermark ident.Offset) {
	t := &p.transactions
	t.ended = t.endedFrom(highWatermark)
	if len(t.ended) == 0 {
		t.ended = nil
	}
}

// ForgetOpenBelow ends the open transactions that have no record at or above an offset, without an outcome, and reports
// whether there was one. They limit the last stable offset until the high watermark reaches the log's end, because
// ended lacks the younger transactions, whose markers may not be replicated yet.
func (p *State) ForgetOpenBelow(offset, end ident.Offset) (forgot bool) {
	t := &p.transactions
	for i := 0; i < len(t.open) && t.open[i].txnFirst < offset; {
		if s := t.open[i]; s.txnLast < offset {
			t.awaitHighWatermark(t.end(s, end-1))
			forgot = true
		} else {
			i++
		}
	}
	return forgot
}

// LastStableOffset returns the first offset of the oldest transaction that has no marker below the high watermark,
// within the range from the log start to the high watermark.
func (p *State) LastStableOffset(start, highWatermark ident.Offset) ident.Offset {
	t := &p.transactions
	first := t.stableAtEnd(highWatermark)
	if ended := t.endedFrom(highWatermark); len(ended) > 0 {
		first = ended[0].First
	}
	return min(max(first, start), highWatermark)
}

// OldestTransaction returns the transaction that determines the last stable offset, and whether it has a marker.
func (p *State) OldestTransaction(highWatermark ident.Offset) (oldest Description, marked, found bool) {
	t := &p.transactions
	if ended := t.endedFrom(highWatermark); len(ended) > 0 {
		state := Description{ID: ended[0].ProducerID, Epoch: -1, LastSequence: -1, CoordinatorEpoch: -1}
		if s := p.byID[state.ID]; s != nil {
			state = s.state()
		}
		state.TransactionStart = ended[0].First
		return state, true, true
	}
	if len(t.open) == 0 {
		return Description{}, false, false
	}
	return t.open[0].state(), false, true
}

// OpenTransactions returns the number of open transactions.
func (p *State) OpenTransactions() int { return len(p.transactions.open) }

// InTransaction reports whether a batch continues an open transaction. It returns ErrProducerFenced for an old epoch.
func (p *State) InTransaction(h batch.Header) (bool, error) {
	s := p.byID[h.ProducerID]
	if s == nil {
		return false, nil
	}
	return s.txnFirst >= 0 && s.epoch == h.ProducerEpoch, s.checkEpoch(h)
}

// AbortMarkers returns a marker for each open transaction, with the present epochs.
func (p *State) AbortMarkers() (markers []batch.Marker) {
	for _, s := range p.transactions.open {
		markers = append(markers, batch.Marker{
			ProducerID: s.id, ProducerEpoch: s.epoch, CoordinatorEpoch: max(s.coordinatorEpoch, 0),
		})
	}
	return markers
}

// FirstOpenOffset returns the first offset of the oldest transaction that has no marker.
func (p *State) FirstOpenOffset() (ident.Offset, bool) {
	return p.transactions.stableAtEnd(0), len(p.transactions.open) > 0
}

// HasOpenTransaction reports whether a producer has records without a marker.
func (p *State) HasOpenTransaction(producerID int64) bool {
	s := p.byID[producerID]
	return s != nil && s.txnFirst >= 0
}

// MarkedSince reports whether a marker at or above an offset may have ended a batch's transaction. The offset was the
// log's end at some time since the last truncation.
func (p *State) MarkedSince(h batch.Header, offset ident.Offset) bool {
	s := p.byID[h.ProducerID]
	return p.transactions.forgottenMarker >= offset || s != nil && s.lastMarker >= offset && s.markedIn(h.ProducerEpoch)
}

// markedIn reports whether a marker may have ended a transaction of an epoch. The one that merely began the epoch is
// often appended while the next transaction is verified, because the coordinator responds to EndTxn before it sends
// markers.
func (s *producer) markedIn(epoch int16) bool { return s.epoch > epoch || s.epoch == epoch && s.marked }

// CheckMarker checks that a leader may append a marker. Once it is appended, the caller passes marked to SetMarked,
// because the batch does not record RaisesEpoch.
func (p *State) CheckMarker(m batch.Marker) (marked bool, err error) {
	s := p.byID[m.ProducerID]
	if s == nil {
		return !m.RaisesEpoch, nil
	}
	return !m.RaisesEpoch || s.markedIn(m.ProducerEpoch), m.Check(s.epoch, s.coordinatorEpoch, s.txnFirst >= 0)
}

// SetMarked records whether a marker may have ended a transaction of a producer's current epoch.
func (p *State) SetMarked(producerID int64, marked bool) {
	if s := p.byID[producerID]; s != nil {
		s.marked = marked
	}
}

// StableAtEnd returns the last stable offset of a log that is replicated to its end.
func (p *State) StableAtEnd(end ident.Offset) ident.Offset { return p.transactions.stableAtEnd(end) }

// Flushed records the end of a flush, with the result of StableAtEnd at its beginning.
func (p *State) Flushed(stable ident.Offset) {
	p.transactions.flushedStable = max(p.transactions.flushedStable, stable)
}

// FlushedStable returns the last stable offset of the flushed records.
func (p *State) FlushedStable() ident.Offset { return p.transactions.flushedStable }

// SettledBelow returns the offset below which every transaction has a marker that is flushed and below the high
// watermark.
func (p *State) SettledBelow(start, highWatermark ident.Offset) ident.Offset {
	if highWatermark < p.transactions.untracked {
		return 0
	}
	return min(p.LastStableOffset(start, highWatermark), p.transactions.flushedStable)
}
