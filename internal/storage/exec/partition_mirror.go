package exec

import (
	"errors"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/replication"
)

// PolicyViolation is the error of a produce to a mirrored topic.
const PolicyViolation replication.Code = 44

var errReadOnly = errors.New("the topic is read-only because a Mirror copies it; produce to the source, or promote the topic")

// MirrorLink is the part of a Partition that keeps a mirrored log equal to its source. While the link is read-only,
// only MirrorLog appends records, so that each has the source's offset.
type MirrorLink struct {
	log    *log.Log
	core   *replication.Replica
	health *health
	events eventQueue

	// state is empty for a topic that was never mirrored.
	state mirrorlink.State
}

// SetState applies the state of the topic's link. The caller applies the metadata of the same image before it releases
// its mutex.
func (k *MirrorLink) SetState(state mirrorlink.State) { k.state = state }

// ReadOnly reports whether the partition rejects producers.
func (k *MirrorLink) ReadOnly() bool { return k.state.ReadOnly() }

// awaitsMarkers reports whether only the source may end the open transactions.
func (k *MirrorLink) awaitsMarkers() bool { return k.ReadOnly() && k.state != mirrorlink.Closing }

// dropsMarker is true for a marker of a local coordinator, which can still have a transaction from before the topic was linked,
// and would retry a rejection for ever. Until the log is the source's, the marker may still end a transaction that is open in it.
func (k *MirrorLink) dropsMarker(producerID int64) bool {
	return k.ReadOnly() && (k.state != mirrorlink.Checking || !k.log.Producers().HasOpenTransaction(producerID))
}

// forgetDeletedTransactions ends the open transactions that have no record left, in a topic that is or was mirrored.
//
// A replica that began to fetch after the deletion has never seen them. If it leads the promotion, it writes no marker,
// and no coordinator here ever will. On the other replicas, they would block read_committed consumers and compaction.
func (k *MirrorLink) forgetDeletedTransactions(now ident.Instant) {
	if k.state == "" || !k.health.usable() {
		return
	}
	if start := k.core.CheckpointedStart(); k.log.ForgetTransactionsBelow(start) {
		k.events.step(now, replication.LogStartCheckpointed{Start: start}) // This wakes the consumers.
	}
}

// hasIncompleteLog reports whether a log ends below its compaction basis during a resync. The replica must empty it when
// it learns of a leader.
//
// A resync empties electable replicas, so one can be partway through copying an old, compacted log. It then lacks values
// in favour of later records that are about to be discarded. No comparison with the source would reveal that.
func (k *MirrorLink) hasIncompleteLog() bool {
	return k.state == mirrorlink.Discarding && k.health.usable() && k.log.CompactionBasis().End > k.log.EndOffset()
}
