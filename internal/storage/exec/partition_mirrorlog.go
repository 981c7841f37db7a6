package exec

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/mirror"
	"github.com/highwater-io/highwater/pkg/replication"
)

// MirrorLog is the partition as its mirror changes it in one leader epoch. It is valid while the caller holds its mutex.
type MirrorLog struct {
	p   *Partition
	now ident.Instant
}

// AsMirror returns false unless the replica leads a mirrored partition in that epoch.
func (p *Partition) AsMirror(now ident.Instant, epoch ident.Epoch) (MirrorLog, bool) {
	return MirrorLog{p, now}, p.mirror.ReadOnly() && p.core.Role() == replication.Leader && p.core.LeaderEpoch() == epoch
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
	suspect(m.p.log, err)
	return chunk, err
}

// Suspect takes the error with which the batches of a Read could not be copied.
func (m MirrorLog) Suspect(err error) { suspect(m.p.log, err) }

// Append writes the source's batches at their offsets. Their result arrives in Output.Completed with the token 0.
func (m MirrorLog) Append(batches []byte) error {
	if !m.p.admits(batches) {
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
	markers, err := m.p.tiers.closingMarkers()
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
	if m.p.tiers.Enabled() && !full {
		var err error
		if to, err = m.p.tiers.settledBelow(to); err != nil {
			return err
		}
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
