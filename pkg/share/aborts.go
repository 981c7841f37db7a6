package share

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Abort is an aborted transaction, which extends from First to its producer's next marker.
type Abort struct {
	ProducerID int64
	First      ident.Offset
}

// Classifier finds the hidden batches of one read. ShareFetch has no list of aborted transactions, so the leader does
// what a read_committed consumer does.
type Classifier struct {
	pending []Abort
	open    map[int64]bool
}

// NewClassifier takes the aborted transactions that overlap the read, and reorders them.
func NewClassifier(aborts []Abort) Classifier {
	slices.SortFunc(aborts, func(a, b Abort) int { return cmp.Compare(a.First, b.First) })
	return Classifier{pending: aborts, open: map[int64]bool{}}
}

// Classify takes the batches in order.
func (c *Classifier) Classify(h batch.Header) Batch {
	for ; len(c.pending) > 0 && c.pending[0].First <= h.LastOffset(); c.pending = c.pending[1:] {
		c.open[c.pending[0].ProducerID] = true
	}
	if h.IsControl() {
		delete(c.open, h.ProducerID)
	}
	hidden := h.IsControl() || h.NumRecords == 0 || h.IsTransactional() && c.open[h.ProducerID]
	return Batch{First: h.BaseOffset, Last: h.LastOffset(), Hidden: hidden}
}
