package exec

import (
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// The core would serve unstable records from a log that did not implement this.
var _ replication.StableLogView = (*log.Log)(nil)

// Verification lets a producer's first batch of a transaction into a partition (KIP-890). Without it, a delayed batch could
// follow its transaction's marker, and then no marker would ever end it.
//
// The leader calls BeginVerification, has the coordinator confirm that the partition is in the open transaction, and passes
// the result to CheckTransaction just before it appends. The zero value verifies nothing.
type Verification struct {
	// Confirmed is set by the caller if the coordinator has the partition in the transaction.
	Confirmed bool
	// NewEpoch is set by the caller if each transaction of the producer has its own epoch, and so starts at sequence 0.
	NewEpoch bool

	// A marker at or after this position may have ended the transaction that the coordinator confirmed.
	leaderEpoch ident.Epoch
	end         ident.Offset
}

// BeginVerification reports whether the coordinator must confirm a transactional batch. That is unnecessary if its
// transaction is open here, or if it will be rejected anyway.
func (p *Partition) BeginVerification(h batch.Header) (v Verification, needed bool) {
	open, fenced := p.log.Producers().InTransaction(h)
	return Verification{leaderEpoch: p.core.LeaderEpoch(), end: p.log.EndOffset()}, !open && fenced == nil && p.core.Role() == replication.Leader
}

// CheckTransaction returns replication.None if a batch may be passed to ProduceValidated, or else the producer's error and a
// message. The caller keeps its mutex between the 2 calls.
func (p *Partition) CheckTransaction(h batch.Header, v Verification) (replication.Code, string) {
	if !h.IsTransactional() || p.core.Role() != replication.Leader || p.mirror.ReadOnly() {
		return replication.None, ""
	}
	producers := p.log.Producers()
	switch open, fenced := producers.InTransaction(h); {
	case fenced != nil:
		return InvalidProducerEpoch, fenced.Error()
	case open:
		return replication.None, ""
	case !v.Confirmed || v.leaderEpoch != p.core.LeaderEpoch() || producers.MarkedSince(h, v.end):
		// The marker may have been a repetition from the previous transaction, so the coordinator decides on the retry.
		return replication.NotEnoughReplicas, fmt.Sprintf("the transaction of producer %d must be verified again; retry", h.ProducerID)
	case v.NewEpoch && h.BaseSequence != 0 && !p.log.ChecksSequence(h):
		return OutOfOrderSequenceNumber, fmt.Sprintf("producer %d must begin its transaction with sequence 0, not %d", h.ProducerID, h.BaseSequence)
	}
	return replication.None, ""
}

// ProduceMarker is ProduceValidated for a transaction marker. nowMs is the wall clock in ms since 1970.
func (p *Partition) ProduceMarker(now ident.Instant, nowMs int64, ev replication.Produce, m batch.Marker) {
	p.produce(now, ev, offer{write: func(e ident.Epoch) (log.AppendInfo, error) {
		if p.mirror.dropsMarker(m.ProducerID) {
			return log.AppendInfo{Last: -1, LogAppendTime: -1}, nil
		}
		return p.log.AppendMarker(m, e, nowMs)
	}})
}

// ProduceAsCoordinator is ProduceValidated for the batches of the coordinator that owns the partition. They are appended all
// or not at all, and the coordinator has checked their producers.
func (p *Partition) ProduceAsCoordinator(now ident.Instant, ev replication.Produce, batches []byte) {
	p.produce(now, ev, offer{write: func(e ident.Epoch) (log.AppendInfo, error) {
		if !p.admits(batches) {
			return log.AppendInfo{}, errDiskFull
		}
		return p.log.AppendAsCoordinator(batches, e)
	}})
}

// LastStableOffset is the offset below which read_committed consumers may read.
func (p *Partition) LastStableOffset() ident.Offset {
	return p.log.LastStableOffset(p.core.HighWatermark())
}
