package exec

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/mirror"
	"github.com/highwater-io/highwater/pkg/replication"
)

// PolicyViolation is the error of a produce to a mirrored topic.
const PolicyViolation replication.Code = 44

var errReadOnly = errors.New("the topic is read-only because a Mirror copies it; produce to the source, or promote the topic")

// SetMirrorState applies the state of the topic's mirror link. The caller applies the metadata of the same image before it
// releases its mutex.
func (p *Partition) SetMirrorState(state mirrorlink.State) { p.mirrorState = state }

// Mirrored reports whether the partition rejects producers.
func (p *Partition) Mirrored() bool { return p.mirrorState.ReadOnly() }

// dropsMarker is true for a marker of a local coordinator, which can still have a transaction from before the topic was linked,
// and would retry a rejection for ever. Until the log is the source's, the marker may still end a transaction that is open in it.
func (p *Partition) dropsMarker(producerID int64) bool {
	return p.Mirrored() && (p.mirrorState != mirrorlink.Checking || !p.log.Producers().HasOpenTransaction(producerID))
}

// forgetDeletedTransactions ends the open transactions that have no record left, in a topic that is or was mirrored.
//
// A replica that began to fetch after the deletion has never seen them. If it leads the promotion, it writes no marker,
// and no coordinator here ever will. On the other replicas, they would block read_committed consumers and compaction.
func (p *Partition) forgetDeletedTransactions(now ident.Instant) {
	if p.mirrorState == "" || p.closed || p.failure != nil {
		return
	}
	if start := p.core.CheckpointedStart(); p.log.ForgetTransactionsBelow(start) {
		p.step(now, replication.LogStartCheckpointed{Start: start}) // This wakes the consumers.
	}
}

// discardIncompleteLog empties a log that ends below its compaction basis, when it learns of a leader during a resync.
//
// A resync empties electable replicas, so one can be partway through copying an old, compacted log. It then lacks values
// in favour of later records that are about to be discarded. No comparison with the source would reveal that.
func (p *Partition) discardIncompleteLog(now ident.Instant) {
	if p.mirrorState != mirrorlink.Discarding || p.closed || p.failure != nil || p.log.CompactionBasis().End <= p.log.EndOffset() {
		return
	}
	_, err := p.truncate(replication.Truncation{To: p.StartOffset(), Full: true}, false)
	p.do("empty the log", err)
	p.step(now, replication.TruncateDone{})
}

// MirrorLog is the partition as its mirror changes it in one leader epoch. It is valid while the caller holds its mutex.
type MirrorLog struct {
	p   *Partition
	now ident.Instant
}

// AsMirror returns false unless the replica leads a mirrored partition in that epoch.
func (p *Partition) AsMirror(now ident.Instant, epoch ident.Epoch) (MirrorLog, bool) {
	return MirrorLog{p, now}, p.Mirrored() && p.core.Role() == replication.Leader && p.core.LeaderEpoch() == epoch
}

// State describes the log.
func (m MirrorLog) State() mirror.LogState {
	l, core := m.p.log, m.p.core
	state := mirror.LogState{
		Start: m.p.StartOffset(), End: l.EndOffset(), HighWatermark: core.HighWatermark(), Replicated: core.Replicated(),
		OpenTransactions: l.Producers().OpenTransactions(), Compacted: l.Compacted(), DeleteRetentionMs: l.Settings().Compaction.DeleteRetentionMs,
		CompactedBelow: max(l.CleanOffset(), l.CompactionBasis().End), LatestStart: core.LatestLogStart(), StartReplicated: core.StartReplicated(),
	}
	if lost := core.UploadsLostBelow(); lost <= l.StartOffset() { // Local records are uploaded again.
		state.LatestStart = max(state.LatestStart, lost)
	}
	state.FirstOpen, _ = l.Producers().FirstOpenOffset()
	return state
}

// ErrRemote reports records that only the bucket has.
var ErrRemote = errors.New("the records are in the bucket")

// Read returns batches up to the log end, or ErrRemote. The caller releases them.
func (m MirrorLog) Read(from ident.Offset, maxBytes int) (log.Chunk, error) {
	if from >= m.p.StartOffset() && from < m.p.log.StartOffset() {
		return log.Chunk{}, ErrRemote
	}
	chunk, err := m.p.log.Read(from, maxBytes, m.p.log.EndOffset(), true)
	m.p.suspect(err)
	return chunk, err
}

// Append writes the source's batches at their offsets. Their result arrives in Output.Completed with the token 0.
func (m MirrorLog) Append(batches []byte) error {
	if !m.p.cfg.admits(batches) {
		return errDiskFull
	}
	err := m.write(func(e ident.Epoch) (log.AppendInfo, error) { return m.p.log.AppendAsMirror(batches, e) })
	if errors.Is(err, log.ErrNotContiguous) || errors.Is(err, log.ErrTooLarge) {
		return fmt.Errorf("%w: their offsets overlap, or one spans more than a segment can", mirror.ErrInvalid)
	}
	return err
}

// AbortMarkers returns the marker that would abort each open transaction.
func (m MirrorLog) AbortMarkers() []batch.Marker { return m.p.log.Producers().AbortMarkers() }

// AbortTransactions appends a marker for each open transaction. nowMs is the wall clock in ms since 1970.
func (m MirrorLog) AbortTransactions(nowMs int64) error {
	markers, err := m.p.closingMarkers()
	if err != nil {
		return err
	}
	var batches []byte
	for _, marker := range markers {
		batches = append(batches, marker.Batch(nowMs)...)
	}
	return m.write(func(e ident.Epoch) (log.AppendInfo, error) { return m.p.log.AppendAsCoordinator(batches, e) })
}

// write needs no acknowledgement, because the mirror watches the high watermark.
func (m MirrorLog) write(appendTo func(ident.Epoch) (log.AppendInfo, error)) error {
	err := mirror.ErrNotLeader
	m.p.produce(m.now, replication.Produce{Acks: 1}, offer{write: func(e ident.Epoch) (info log.AppendInfo, _ error) {
		info, err = appendTo(e)
		return info, err
	}})
	return err
}

// Reposition removes the records from an offset on. With full, it removes all of them, and the log starts at that offset.
//
// A tiered log also removes the uploaded records of the transactions whose markers it may lose, and copies them again.
// Their objects have the old outcome, and the source may have another, as after its forced promotion.
func (m MirrorLog) Reposition(to ident.Offset, full bool) error {
	if m.p.tiering.Enabled && !full {
		if m.p.bucket.manifest == nil {
			return errors.New("a tiered log cannot be truncated until the bucket has responded")
		}
		to = max(m.p.bucket.manifest.SettledBelow(to), m.p.StartOffset())
		full = to == m.p.StartOffset()
	}
	m.p.step(m.now, replication.Reposition{Truncation: replication.Truncation{To: to, Full: full}})
	if end := m.p.log.EndOffset(); end > to || full && end != to {
		return fmt.Errorf("the log could not be truncated to offset %d", to)
	}
	return nil
}

// DeleteBelow raises the log start, whatever the topic's cleanup policy.
func (m MirrorLog) DeleteBelow(offset ident.Offset) {
	m.p.step(m.now, replication.DeleteRecords{Before: offset})
}
