package log

import (
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maxAbortsPerRun limits the abort markers in the dirty section of a compaction run, which takes 32 bytes for each.
const maxAbortsPerRun = 1 << 17

// cleanTransactions settles the transactions of a compaction run, which ends at or below the last stable offset. The
// run removes the aborted records, and clears the transactional attribute of every batch that stays. A marker is then
// needed only by a replica that copied those batches earlier, so it expires exactly like a tombstone (docs/adr/0035).
type cleanTransactions struct {
	// aborted overlap the dirty section.
	aborted abortindex.Set
	// met is set if the dirty section has a transaction. The run then relies on markers up to reliedOn.
	met           bool
	reliedOn      ident.Offset
	keepProducers bool
	scratch       []byte
}

// unsettledError ends a run that finds transactional records in the clean section, where Kafka and earlier releases
// leave them. They may be aborted, or may not have replaced older values, so compaction repeats from there.
type unsettledError struct{ offset ident.Offset }

func (e unsettledError) Error() string {
	return fmt.Sprintf("the transaction at offset %d was not compacted", e.offset)
}

// applyTransactional returns what is kept of a transaction's batch, or nil.
func (f *cleanFilter) applyTransactional(raw []byte, h batch.Header, keepOffsets bool) (kept []byte, err error) {
	t := &f.transactions
	switch {
	case h.LastOffset() < f.stats.From && h.NumRecords > 0:
		return nil, unsettledError{h.BaseOffset}
	case !t.aborted.Contains(h):
		kept, err = f.applyRecords(raw, h, keepOffsets)
	default:
		f.stats.Removed += int64(h.NumRecords)
		if keepOffsets {
			kept = h.Emptied(nil)
		}
	}
	if kept == nil || err != nil {
		return nil, err
	}
	t.scratch, err = batch.WithoutTransaction(t.scratch, kept, t.keepProducers)
	return t.scratch, err
}

// applyMarker returns what is kept of a control batch, or nil. Where its offset must stay, it keeps its record, since
// not every client can read an empty control batch.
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
	case horizon > f.expiredMs || h.BaseOffset >= f.stats.From || f.keepsExpired(h.BaseOffset):
		return raw, nil
	}
	f.stats.Removed++
	return nil, nil
}

// copyAbort adds the index entry of a marker that stays, if it has one. source reads the index of its segment s.
func (g *cleanedGroup) copyAbort(s *segment, source *abortindex.Reader, marker ident.Offset) error {
	for {
		c, ok, err := source.Peek()
		if err != nil && s.gone.Load() {
			return errSegmentGone
		}
		if !ok || c.Marker > marker {
			return err
		}
		source.Skip()
		if c.Marker == marker {
			return g.aborts.Add(c)
		}
	}
}
