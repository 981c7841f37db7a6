package log

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maxAbortsPerRun limits the abort markers in the dirty section of a compaction run, which takes 32 bytes for each.
const maxAbortsPerRun = 1 << 17

// cleanTransactions settles the transactions of a compaction run, which ends at or below the last stable offset. The run removes
// the aborted records, and clears the transactional attribute of every batch that stays. A marker is then needed only by a
// replica that copied those batches earlier, so it expires exactly like a tombstone (docs/adr/0035).
type cleanTransactions struct {
	// aborted overlap the dirty section.
	aborted abortSet
	// met is set if the dirty section has a transaction. The run then relies on markers up to reliedOn.
	met           bool
	reliedOn      ident.Offset
	keepProducers bool
	scratch       []byte
}

// unsettledError ends a run that finds transactional records in the clean section, where Kafka and earlier releases leave them.
// They may be aborted, or may not have replaced older values, so compaction repeats from there.
type unsettledError struct{ offset ident.Offset }

func (e unsettledError) Error() string {
	return fmt.Sprintf("the transaction at offset %d was not compacted", e.offset)
}

// transactionsToClean loads the aborts of a dirty section, and returns where it must end to stay within maxAbortsPerRun.
func (l *Log) transactionsToClean(from, below, highWatermark ident.Offset) (t cleanTransactions, end ident.Offset, err error) {
	t.reliedOn, t.keepProducers = min(highWatermark, l.FlushedOffset()), !l.cfg.CoordinatorLog
	found, end, err := l.abortedBetween(from, below, maxAbortsPerRun)
	t.aborted = newAbortSet(found)
	return t, end, err
}

// applyTransactional returns what is kept of a transaction's batch, or nil.
func (f *cleanFilter) applyTransactional(raw []byte, h batch.Header, keepOffsets bool) (kept []byte, err error) {
	t := &f.transactions
	switch {
	case h.LastOffset() < f.stats.From && h.NumRecords > 0:
		return nil, unsettledError{h.BaseOffset}
	case !t.aborted.contains(h):
		kept, err = f.applyRecords(raw, h, keepOffsets)
	default:
		if f.stats.Removed += int64(h.NumRecords); keepOffsets {
			kept = h.Emptied(nil)
		}
	}
	if kept == nil || err != nil {
		return nil, err
	}
	t.scratch, err = batch.WithoutTransaction(t.scratch, kept, t.keepProducers)
	return t.scratch, err
}

// applyMarker returns what is kept of a control batch, or nil. Where its offset must stay, it keeps its record, since not every
// client can read an empty control batch.
func (f *cleanFilter) applyMarker(raw []byte, h batch.Header, keepOffset bool) ([]byte, error) {
	horizon, hasHorizon := h.DeleteHorizon()
	switch {
	case keepOffset || !h.IsTransactional():
		return raw, nil
	case h.NumRecords == 0:
		return nil, nil
	case !hasHorizon:
		res, err := f.rewriter.Rewrite(raw, h, batch.Filter{
			Keep: func(*batch.RecordView) bool { return true }, DeleteHorizonMs: f.horizonMs, AlwaysSetHorizon: true,
		})
		if err != nil {
			return raw, f.undecodable(err)
		}
		return res.Batch, nil
	case f.nowMs < horizon || h.BaseOffset >= f.stats.From || f.keepsExpired(h.BaseOffset):
		return raw, nil
	}
	f.stats.Removed++
	return nil, nil
}

// copyAbort adds the index entry of a marker that stays, if it has one. source reads the index of the marker's segment.
func (g *cleanedGroup) copyAbort(source *abortReader, marker ident.Offset) error {
	for {
		c, ok, err := source.peek()
		if err != nil && source.segment.gone.Load() {
			return errSegmentGone
		}
		if !ok || c.marker > marker {
			return err
		}
		if source.skip(); c.marker == marker {
			return g.aborts.add(c)
		}
	}
}
