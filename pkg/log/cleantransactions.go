package log

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maxAbortsPerRun limits the abort markers in the dirty section of a compaction run, which takes 32 bytes for each.
const maxAbortsPerRun = 1 << 17

// cleanTransactions is what a compaction run knows about transactions. The run ends at or below the last stable offset, so
// each transaction in it has a marker.
type cleanTransactions struct {
	// aborted overlap the dirty section, sorted by producer id and marker. Earlier runs have emptied the others.
	aborted []completion
	// surviving has the producers of which the run has kept a batch since their last markers.
	surviving map[int64]bool
}

func byProducerAndMarker(a, b completion) int {
	return cmp.Or(cmp.Compare(a.producerID, b.producerID), cmp.Compare(a.marker, b.marker))
}

// transactionsToClean loads the aborts of a dirty section, and returns where it must end to stay within maxAbortsPerRun.
func (l *Log) transactionsToClean(from, below ident.Offset) (t cleanTransactions, end ident.Offset, err error) {
	t.surviving = map[int64]bool{}
	end, err = l.eachAborted(from, below, maxAbortsPerRun, func(c completion) { t.aborted = append(t.aborted, c) })
	slices.SortFunc(t.aborted, byProducerAndMarker)
	return t, end, err
}

// isAborted reports whether a batch of records belongs to an aborted transaction.
func (t *cleanTransactions) isAborted(h batch.Header) bool {
	if !h.IsTransactional() {
		return false
	}
	i, _ := slices.BinarySearchFunc(t.aborted, completion{producerID: h.ProducerID, marker: h.BaseOffset}, byProducerAndMarker)
	return i < len(t.aborted) && t.aborted[i].producerID == h.ProducerID && t.aborted[i].first <= h.LastOffset()
}

// applyMarker returns what is kept of a control batch, or nil. A marker stays while any batch of its transaction does, even an
// empty one, because a replica that replayed that batch alone would see an open transaction. After that it expires like a
// tombstone. Where its offset must stay, it stays whole, since not every client can read an empty control batch.
func (f *cleanFilter) applyMarker(raw []byte, h batch.Header, keepOffset bool) ([]byte, error) {
	needed := f.transactions.surviving[h.ProducerID]
	delete(f.transactions.surviving, h.ProducerID)
	horizon, hasHorizon := h.DeleteHorizon()
	switch {
	case needed || keepOffset || !h.IsTransactional():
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

// copyAbort adds the index entry of a marker that stays, if it has one. source is the index of the marker's segment.
func (g *cleanedGroup) copyAbort(source *abortReader, marker ident.Offset) error {
	for {
		c, ok, err := source.peek()
		if !ok || c.marker > marker {
			return err
		}
		if source.skip(); c.marker == marker {
			return g.aborts.add(c)
		}
	}
}
