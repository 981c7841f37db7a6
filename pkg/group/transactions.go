package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/batch"
)

// The shard is the only writer of its partition, and changes its state before it writes. It therefore applies the
// checks itself with which a partition's leader fences transactional batches and markers.

// keptProducers is how many producers without an open transaction a shard remembers at least, to reject markers from a
// replaced coordinator. It remembers up to twice as many.
const keptProducers = 256

// txnProducers owns the epochs and open transactions of a shard's producers. The shard's lock guards it. The caller
// writes the markers and settles the groups that they affect.
type txnProducers struct {
	byID map[int64]*txnProducer
	// markers counts the transaction markers, and forgotten is the latest of a producer that has been dropped.
	markers, forgotten int64
	// pruned is the size of byID after the latest drop.
	pruned int
	// pendingBytes is the memory of all pending offsets.
	pendingBytes int64
}

// txnProducer is a producer that has committed offsets within a transaction, or has had a marker.
type txnProducer struct {
	all              *txnProducers
	id               int64
	epoch            int16
	coordinatorEpoch int32
	// pending is not nil while a transaction is open. It can be empty, because deleting an offset also deletes its
	// pending values.
	pending map[pendingKey]struct{}
	// lastMarker is txnProducers.markers after its latest marker.
	lastMarker int64
	// marked is set if a marker may have ended a transaction of this epoch. A TV2 marker only begins its epoch.
	marked bool
}

func (t *txnProducers) bytes() int64 { return int64(len(t.byID)) * producerOverhead }

// advance sets a producer's epoch, and adds the producer if it is new.
func (t *txnProducers) advance(id int64, epoch int16) *txnProducer {
	p := t.byID[id]
	if p == nil {
		p = &txnProducer{all: t, id: id, coordinatorEpoch: -1}
		t.byID[id] = p
	}
	p.marked = p.marked && p.epoch == epoch
	p.epoch = epoch
	return p
}

// Verification lets a producer begin a transaction in a shard. The zero value verifies nothing.
type Verification struct {
	producers *txnProducers
	markers   int64
}

func (t *txnProducers) checkTransaction(producerID int64, epoch int16, v Verification) *kerr.Error {
	switch p := t.byID[producerID]; {
	case p != nil && epoch < p.epoch:
		return kerr.InvalidProducerEpoch
	case p != nil && epoch == p.epoch && p.pending != nil:
		return nil
	case v.producers != t, t.forgotten > v.markers,
		p != nil && p.lastMarker > v.markers && p.marked && p.epoch == epoch:
		return kerr.CoordinatorNotAvailable // the retry is verified again
	}
	return nil
}

// applyMarker returns the sorted ids of the groups that had pending offsets.
func (t *txnProducers) applyMarker(m batch.Marker) []string {
	t.markers++
	p := t.advance(m.ProducerID, m.ProducerEpoch)
	p.coordinatorEpoch = m.CoordinatorEpoch
	p.lastMarker = t.markers
	p.marked = p.marked || !m.RaisesEpoch
	groups := map[string]bool{}
	for key := range p.pending {
		key.table.resolvePending(p, key.name, m.Commit)
		groups[key.table.groupID] = true
	}
	p.pending = nil
	t.prune()
	return slices.Sorted(maps.Keys(groups))
}

// prune drops the idle producers with the oldest markers. They are charged to no principal, so their number must be
// bounded.
func (t *txnProducers) prune() {
	if len(t.byID) <= max(t.pruned, keptProducers)+keptProducers {
		return
	}
	var markers []int64
	for _, p := range t.byID {
		if p.pending == nil {
			markers = append(markers, p.lastMarker)
		}
	}
	slices.Sort(markers)
	if len(markers) > keptProducers {
		t.forgotten = markers[len(markers)-keptProducers-1]
		maps.DeleteFunc(t.byID, func(_ int64, p *txnProducer) bool {
			return p.pending == nil && p.lastMarker <= t.forgotten
		})
	}
	t.byID = rebuilt(t.byID)
	t.pruned = len(t.byID)
}
