package producerstate

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Retention decides which batches keep their headers in a compaction run although all their records go: the last
// KeptBatches of each known producer. A replica that restarts or copies the log needs them to recognize a retry.
type Retention struct {
	dirtyFrom ident.Offset
	byID      map[int64]*retainedBatches
}

// retainedBatches identifies batches by their last offsets.
type retainedBatches struct {
	// remembered are the producer's last batches in the log, and noted its last ones in the run. Both are needed:
	// batches beyond the run may be unflushed, and after a crash the producer continues from those before them.
	remembered, noted []ident.Offset
	// partial is set if the state came from a snapshot, which may have only the last batch.
	partial bool
}

// Retention captures the state for a run whose dirty section starts at dirtyFrom. The result does not refer to p.
func (p *State) Retention(dirtyFrom ident.Offset) Retention {
	r := Retention{dirtyFrom, make(map[int64]*retainedBatches, len(p.byID))}
	for id, s := range p.byID {
		b := &retainedBatches{partial: !s.complete && s.n < KeptBatches}
		for _, known := range s.batches[:s.n] {
			b.remembered = append(b.remembered, known.Last)
		}
		r.byID[id] = b
	}
	return r
}

// Note is called for each batch of the dirty section, in order, before the first call of Retains.
func (r Retention) Note(h batch.Header) {
	if b := r.byID[h.ProducerID]; b != nil {
		if len(b.noted) == KeptBatches {
			b.noted = slices.Delete(b.noted, 0, 1)
		}
		b.noted = append(b.noted, h.LastOffset())
	}
}

// Retains reports whether a batch's header must stay.
func (r Retention) Retains(h batch.Header) bool {
	b, last := r.byID[h.ProducerID], h.LastOffset()
	if b == nil {
		return false
	}
	// Which of the batches in the clean section are the last ones may be unknown. Then all stay for this run.
	unsure := b.partial && len(b.noted) < KeptBatches ||
		len(b.noted) == 0 && len(b.remembered) > 0 && b.remembered[0] >= r.dirtyFrom
	return slices.Contains(b.remembered, last) || slices.Contains(b.noted, last) || unsure && last < r.dirtyFrom
}
