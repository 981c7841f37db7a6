package log

import "github.com/highwater-io/highwater/pkg/ident"

// ForgetStable frees the state of the transactions whose markers are below the high watermark. The owner calls it
// whenever that has advanced.
func (l *Log) ForgetStable(highWatermark ident.Offset) { l.producers.ForgetStable(highWatermark) }

// ForgetTransactionsBelow ends the open transactions that have no record at or above an offset, without a marker, and
// reports whether there was one. A producer that continues opens its transaction again. The records below the offset
// must be deleted durably, because they would look committed. A restart or a truncation can bring such a transaction
// back, so the owner repeats the call. If it has continued meanwhile, it is open from its old first offset until its marker.
func (l *Log) ForgetTransactionsBelow(offset ident.Offset) bool {
	return l.producers.ForgetOpenBelow(offset, l.EndOffset())
}

// LastStableOffset returns the offset below which a read_committed consumer may read: the first offset of the oldest
// transaction that has no marker below the high watermark. It belongs to the owner.
func (l *Log) LastStableOffset(highWatermark ident.Offset) ident.Offset {
	return l.producers.LastStableOffset(l.start, highWatermark)
}

// UnstableTransaction is a transaction that keeps the last stable offset from advancing.
type UnstableTransaction struct {
	// Its epochs are -1 if the producer has been forgotten since the marker.
	ProducerState
	// Marked is set if the transaction has a marker, which is not below the high watermark yet.
	Marked bool
}

// OldestTransaction returns the transaction that determines the last stable offset, if there is one. It belongs to the
// owner.
func (l *Log) OldestTransaction(highWatermark ident.Offset) (UnstableTransaction, bool) {
	state, marked, found := l.producers.OldestTransaction(highWatermark)
	return UnstableTransaction{ProducerState(state), marked}, found
}
