package producerstate

import (
	"errors"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/pkg/ident"
)

// BeginReplay prepares to rebuild the state of a log that ends at an offset. The caller continues with Restore, passes
// the later batches to Update, and calls EndReplay.
func (p *State) BeginReplay(end ident.Offset) {
	p.seenFrom = end
	p.transactions.truncated(end)
}

// Bounds limit the snapshots that Restore may load.
type Bounds struct {
	// First is the base offset of the log's first segment, and Latest the highest offset to replay from.
	First, Latest ident.Offset
	// CompactedBelow is the offset below which compaction may have removed markers.
	CompactedBelow ident.Offset
}

// Restore loads the newest usable one of the first n snapshots, and returns the offset to replay from. It removes the
// corrupt snapshots that it reads, and reports each to corrupt.
func (p *State) Restore(n int, bounds Bounds, corrupt func(error)) (ident.Offset, error) {
	first, latest := bounds.First, bounds.Latest
	p.clear()
	if len(p.snapshots) > 0 && p.NewestSnapshot() < first {
		// Batches after it are gone: a producer that wrote them would get ErrOutOfOrderSequence, while one that is not
		// known may continue.
		return first, p.RemoveSnapshotsAbove(-1)
	}
	for i := n - 1; i >= 0 && p.snapshots[i] >= first; i-- {
		at := p.snapshots[i]
		err := p.ReadSnapshot(at) // also above latest, or a torn one would stay
		// If compaction has removed later markers, the snapshot's open transactions might never end.
		if err == nil && at <= latest && (len(p.transactions.open) == 0 || at >= bounds.CompactedBelow) {
			return at, nil
		}
		p.clear()
		if err == nil {
			continue
		}
		if !errors.Is(err, logfile.ErrCorrupt) {
			return 0, err
		}
		corrupt(err)
		if err := logfile.RemoveIfThere(p.fsys, p.SnapshotPath(at)); err != nil {
			return 0, err
		}
		p.snapshots = slices.Delete(p.snapshots, i, i+1)
	}
	return first, nil
}

// EndLost ends a transaction whose abort marker is corrupt, if it is open.
func (p *State) EndLost(c abortindex.Transaction) {
	if s := p.byID[c.ProducerID]; s != nil && s.txnFirst >= 0 && s.txnFirst < c.Marker {
		p.transactions.end(s, c.Marker)
	}
}

// EndReplay accounts for the transactions that a truncation has reopened.
func (p *State) EndReplay() {
	t := &p.transactions
	t.flushedStable = min(t.flushedStable, t.stableAtEnd(t.flushedStable))
}

// ForgetMarkersBelow makes MarkedSince assume a marker of every producer just below an offset.
func (p *State) ForgetMarkersBelow(end ident.Offset) { p.transactions.forgottenMarker = end - 1 }

// Reset forgets all producers and transactions of a log that was emptied.
func (p *State) Reset() {
	p.clear()
	p.transactions.truncated(0)
}

// Recovered completes the state of a log that Open has found to end at an offset, and is about to flush.
func (p *State) Recovered(end ident.Offset) {
	p.transactions.flushedStable = p.transactions.stableAtEnd(end)
	marked := p.transactions.forgottenMarker >= 0
	for _, s := range p.byID {
		marked = marked || s.coordinatorEpoch >= 0 || s.lastMarker >= 0
	}
	if marked {
		p.transactions.untracked = end
	}
}
