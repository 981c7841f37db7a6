package log

import (
	"cmp"
	"errors"
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// ErrTransactionOpen reports a batch that is not transactional although its producer has an open transaction. Kafka:
// INVALID_TXN_STATE (48).
var ErrTransactionOpen = errors.New("the producer has an open transaction")

// transactions tracks the transactions that limit the last stable offset.
type transactions struct {
	// open has the producers with an open transaction, by its first offset. They are never evicted or expired.
	open []*producer
	// ended has the transactions that were the oldest open one when their markers were appended, until the high watermark
	// passes those markers. Recovery leaves it empty. That can expose a transaction before its marker is replicated, which
	// is safe: the coordinator had decided the outcome before it sent the marker.
	ended []completion
	// untracked is an offset below which ended may lack markers for that reason.
	untracked ident.Offset
	// forgottenMarker is the latest marker of any producer that has been dropped since.
	forgottenMarker ident.Offset
	// flushedStable is the last stable offset of the flushed records. Compaction stays below it, because a power loss can take a
	// commit marker and the coordinator's decision, and the transaction would then be aborted.
	flushedStable ident.Offset
}

// completion is a transaction whose marker is in the log.
type completion struct {
	producerID    int64
	first, marker ident.Offset
	// stableAfter is the last stable offset right after the marker. Every later marker ends a transaction that begins at or
	// above it.
	stableAfter ident.Offset
}

// outcome is how a batch ends its producer's transaction.
type outcome uint8

const (
	undecided outcome = iota
	committed
	aborted
)

func byFirstOffset(s *producer, first ident.Offset) int { return cmp.Compare(s.txnFirst, first) }

func (t *transactions) begin(s *producer) {
	i, _ := slices.BinarySearchFunc(t.open, s.txnFirst, byFirstOffset)
	t.open = slices.Insert(t.open, i, s)
}

func (t *transactions) end(s *producer, marker ident.Offset) completion {
	i, _ := slices.BinarySearchFunc(t.open, s.txnFirst, byFirstOffset)
	i += slices.Index(t.open[i:], s)
	t.open = slices.Delete(t.open, i, i+1)
	c := completion{producerID: s.id, first: s.txnFirst, marker: marker, stableAfter: marker + 1}
	if s.txnFirst = -1; len(t.open) > 0 {
		c.stableAfter = t.open[0].txnFirst
	}
	return c
}

// recovered completes the state of a log that Open has found to end at an offset, and is about to flush.
func (p *Producers) recovered(end ident.Offset) {
	p.transactions.flushedStable = p.transactions.stableAtEnd(end)
	marked := p.transactions.forgottenMarker >= 0
	for _, s := range p.byID {
		marked = marked || s.coordinatorEpoch >= 0 || s.lastMarker >= 0
	}
	if marked {
		p.transactions.untracked = end
	}
}

// truncated forgets the markers from an offset on.
func (t *transactions) truncated(end ident.Offset) {
	t.ended = slices.DeleteFunc(t.ended, func(c completion) bool { return c.marker >= end })
	t.forgottenMarker, t.flushedStable, t.untracked = min(t.forgottenMarker, end-1), min(t.flushedStable, end), min(t.untracked, end)
}

// stableAtEnd returns the last stable offset of a log that is replicated to its end.
func (t *transactions) stableAtEnd(end ident.Offset) ident.Offset {
	if len(t.open) > 0 {
		return t.open[0].txnFirst
	}
	return end
}

// settledBelow returns the offset below which compaction may act on the outcomes of transactions: their markers are flushed and
// below the high watermark, and no corruption lies before them.
func (l *Log) settledBelow(highWatermark ident.Offset) ident.Offset {
	t := &l.producers.transactions
	if highWatermark < t.untracked {
		return 0
	}
	below := min(l.LastStableOffset(highWatermark), t.flushedStable)
	if damage := l.Damage(); len(damage) > 0 {
		// A transaction whose commit marker is corrupt seems to be part of the producer's next one, which may be aborted.
		for _, s := range l.segments {
			for _, b := range s.aborts.blocks[s.aborts.blocks.firstFrom(damage[0].From):] {
				below = min(below, b.lowestFirst)
			}
		}
	}
	return below
}

// CompactionAwaitsFlush reports whether only a flush of the latest markers would let compaction pass more sealed records. It
// belongs to the owner.
func (l *Log) CompactionAwaitsFlush() bool {
	t := &l.producers.transactions
	return l.Compacted() && l.indexHolding(t.flushedStable) < l.indexHolding(t.stableAtEnd(l.active().next))
}

// endedFrom returns the part of ended whose markers are at or above an offset.
func (t *transactions) endedFrom(offset ident.Offset) []completion {
	i, _ := slices.BinarySearchFunc(t.ended, offset, func(c completion, o ident.Offset) int { return cmp.Compare(c.marker, o) })
	return t.ended[i:]
}

// ForgetStable frees the state of the transactions whose markers are below the high watermark. The owner calls it whenever that
// has advanced.
func (l *Log) ForgetStable(highWatermark ident.Offset) {
	t := &l.producers.transactions
	if t.ended = t.endedFrom(highWatermark); len(t.ended) == 0 {
		t.ended = nil
	}
}

// LastStableOffset returns the offset below which a read_committed consumer may read: the first offset of the oldest
// transaction that has no marker below the high watermark. It belongs to the owner.
func (l *Log) LastStableOffset(highWatermark ident.Offset) ident.Offset {
	t := &l.producers.transactions
	first := t.stableAtEnd(highWatermark)
	if ended := t.endedFrom(highWatermark); len(ended) > 0 {
		first = ended[0].first
	}
	return min(max(first, l.start), highWatermark)
}

// UnstableTransaction is a transaction that holds back the last stable offset.
type UnstableTransaction struct {
	// Its epochs are -1 if the producer has been forgotten since the marker.
	ProducerState
	// Marked is set if the transaction has a marker, which is not below the high watermark yet.
	Marked bool
}

// OldestTransaction returns the transaction that determines the last stable offset, if there is one. It belongs to the owner.
func (l *Log) OldestTransaction(highWatermark ident.Offset) (UnstableTransaction, bool) {
	t := &l.producers.transactions
	if ended := t.endedFrom(highWatermark); len(ended) > 0 {
		state := ProducerState{ID: ended[0].producerID, Epoch: -1, LastSequence: -1, CoordinatorEpoch: -1}
		if s := l.producers.byID[state.ID]; s != nil {
			state = s.state()
		}
		state.TransactionStart = ended[0].first
		return UnstableTransaction{state, true}, true
	}
	if len(t.open) == 0 {
		return UnstableTransaction{}, false
	}
	return UnstableTransaction{ProducerState: t.open[0].state()}, true
}

// OpenTransactions returns the number of open transactions.
func (p *Producers) OpenTransactions() int { return len(p.transactions.open) }

// InTransaction reports whether a batch continues an open transaction. It returns ErrProducerFenced for an old epoch.
func (p *Producers) InTransaction(h batch.Header) (bool, error) {
	s := p.byID[h.ProducerID]
	if s == nil {
		return false, nil
	}
	return s.txnFirst >= 0 && s.epoch == h.ProducerEpoch, s.checkEpoch(h)
}

// MarkedSince reports whether a marker at or above an offset may have ended a batch's transaction. The offset was the log's end at
// some time since the last truncation.
func (p *Producers) MarkedSince(h batch.Header, offset ident.Offset) bool {
	s := p.byID[h.ProducerID]
	return p.transactions.forgottenMarker >= offset || s != nil && s.lastMarker >= offset && s.markedIn(h.ProducerEpoch)
}

// markedIn reports whether a marker may have ended a transaction of an epoch. The one that merely began the epoch is often appended
// while the next transaction is verified, because the coordinator responds to EndTxn before it sends markers.
func (s *producer) markedIn(epoch int16) bool { return s.epoch > epoch || s.epoch == epoch && s.marked }

// AppendMarker appends a transaction marker as the leader. The errors of batch.Marker.Check leave the log as it was.
// nowMs is in ms since 1970.
func (l *Log) AppendMarker(m batch.Marker, epoch ident.Epoch, nowMs int64) (AppendInfo, error) {
	marked := !m.RaisesEpoch
	if s := l.producers.byID[m.ProducerID]; s != nil {
		if err := m.Check(s.epoch, s.coordinatorEpoch, s.txnFirst >= 0); err != nil {
			return AppendInfo{}, err
		}
		marked = marked || s.markedIn(m.ProducerEpoch)
	}
	info, err := l.AppendAsCoordinator(m.Batch(nowMs), epoch)
	if s := l.producers.byID[m.ProducerID]; s != nil && err == nil {
		s.marked = marked // The batch does not record RaisesEpoch.
	}
	return info, err
}

// updateProducers applies the batches that were just written, which l.headers describe.
func (l *Log) updateProducers(batches []byte) error {
	var aborts []completion
	for _, h := range l.headers {
		c, o, err := l.producers.update(h, batches[:h.Size()])
		if err != nil {
			return err
		}
		if t := &l.producers.transactions; o != undecided && c.first < c.stableAfter {
			t.ended = append(t.ended, c)
		}
		if o == aborted {
			aborts = append(aborts, c)
		}
		batches = batches[h.Size():]
	}
	if len(aborts) == 0 {
		return nil
	}
	a := l.active()
	l.dirDirty = l.dirDirty || len(a.aborts.blocks) == 0
	return a.appendAborts(aborts)
}
