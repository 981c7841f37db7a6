package abortindex

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Search collects the aborted transactions that overlap the offsets from From up to Below, in the order of their
// markers. The caller passes it the indexes in order, starting with the segment that holds From, until it is Complete.
type Search struct {
	From, Below ident.Offset
	// After Limit transactions, the search lowers Below to the end of the last one.
	Limit int

	Found    []Transaction
	Complete bool
}

// In continues the search in an index.
func (q *Search) In(x *Index) error {
	r := x.reader()
	defer r.Close()
	for i := r.blocks.firstFrom(q.From); i < len(r.blocks) && !q.Complete; i++ {
		b := r.blocks[i]
		// One long transaction keeps the search going, but the blocks on its way are not read.
		if b.lowestFirst < q.Below {
			entries, err := r.block(i)
			if err != nil {
				return err
			}
			q.collect(entries)
		}
		q.Complete = b.stableAfter >= q.Below
	}
	return nil
}

func (q *Search) collect(entries []Transaction) {
	for _, c := range entries {
		if c.Marker < q.From || c.First >= q.Below {
			continue
		}
		q.Found = append(q.Found, c)
		if len(q.Found) == q.Limit {
			q.Below = min(q.Below, c.Marker+1)
		}
	}
}

// Set has aborted transactions, sorted by producer id and marker.
type Set []Transaction

func byProducerAndMarker(a, b Transaction) int {
	return cmp.Or(cmp.Compare(a.ProducerID, b.ProducerID), cmp.Compare(a.Marker, b.Marker))
}

// NewSet sorts its argument in place.
func NewSet(aborted []Transaction) Set {
	slices.SortFunc(aborted, byProducerAndMarker)
	return aborted
}

// Contains reports whether a batch of records belongs to one of the transactions.
func (a Set) Contains(h batch.Header) bool {
	if !h.IsTransactional() {
		return false
	}
	i, _ := slices.BinarySearchFunc(a, Transaction{ProducerID: h.ProducerID, Marker: h.BaseOffset}, byProducerAndMarker)
	return i < len(a) && a[i].ProducerID == h.ProducerID && a[i].First <= h.LastOffset()
}
