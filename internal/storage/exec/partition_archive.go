package exec

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Archive is the partition as its archiver uses it in one leader epoch. It is valid while the caller holds its mutex.
type Archive struct {
	p   *Partition
	now ident.Instant
}

// ArchiveState describes a leader's log at one instant.
type ArchiveState struct {
	// Start <= LocalStart <= Stable <= HighWatermark <= End. Sealed is the base of the active segment.
	Start, LocalStart, Stable, HighWatermark, End, Sealed ident.Offset
	// FirstOpen is the first offset of the oldest transaction without a marker, or End.
	FirstOpen ident.Offset
	// EpochStart changes within an epoch only if a mirror repositions the log. It is -1 while Held.
	EpochStart ident.Offset
	// Held is set while the leader waits for Release.
	Held bool
	// UnderMinISR is set while HighWatermark cannot advance.
	UnderMinISR bool
	// Tiered is Tiering.Enabled.
	Tiered    bool
	Compacted bool
	// CompactedBelow ends the records in favour of which compaction has removed others.
	CompactedBelow, TombstonesRemovedBelow ident.Offset
	// Uploaded ends the records that the replicas may drop, and EvictionDue those that wait for ConfirmEviction.
	Uploaded, EvictionDue ident.Offset
	// AwaitsMarkers is set while a Mirror's source ends the open transactions. A local marker would take the offset of
	// the source's next record.
	AwaitsMarkers bool
}

// AsArchive returns false unless the replica leads in that epoch, or is held.
func (p *Partition) AsArchive(now ident.Instant, leaderEpoch ident.Epoch) (Archive, bool) {
	role := p.core.Role()
	return Archive{p, now}, p.core.LeaderEpoch() == leaderEpoch && (role == replication.Leader || role == replication.Idle && p.core.Metadata().Held)
}

// Log is the local log, for reading.
func (a Archive) Log() *log.Log { return a.p.log }

// State describes the log.
func (a Archive) State() ArchiveState {
	p, l := a.p, a.p.log
	return ArchiveState{
		Start: p.StartOffset(), LocalStart: l.StartOffset(), Stable: p.LastStableOffset(), HighWatermark: p.core.HighWatermark(), End: l.EndOffset(),
		FirstOpen: l.LastStableOffset(l.EndOffset()),
		Sealed:    l.ActiveBase(), EpochStart: p.core.EpochStart(), Held: p.core.Metadata().Held, Tiered: p.tiers.Enabled(),
		Compacted: l.Compacted(), CompactedBelow: max(l.CleanOffset(), l.CompactionBasis().End), TombstonesRemovedBelow: l.TombstonesRemovedBelow(),
		Uploaded: p.core.Uploaded(), EvictionDue: p.tiers.bucket.evictionDue,
		AwaitsMarkers: p.mirror.awaitsMarkers(), UnderMinISR: p.core.UnderMinISR(),
	}
}

// Epochs returns the leader epochs of both tiers.
func (a Archive) Epochs() []epoch.Entry { return a.p.Epochs() }

// Uploaded lets the replicas of a tiered partition drop the records below an offset.
func (a Archive) Uploaded(end ident.Offset) {
	if a.p.tiers.Enabled() && (end != a.p.core.Uploaded() || a.p.core.UploadsLostBelow() > 0) {
		a.p.step(a.now, replication.Uploaded{End: end})
	}
}

// Listed passes on a manifest that the log continues, and the end of the records in it that the bucket has lost.
func (a Archive) Listed(m *layout.Manifest, lostBelow ident.Offset) {
	a.p.tiers.bucket.manifest = m
	if lostBelow != a.p.core.UploadsLostBelow() {
		a.p.step(a.now, replication.UploadsLost{Below: lostBelow})
	}
}

// ConfirmEviction reports that the bucket has the local records below an offset right now.
func (a Archive) ConfirmEviction(below ident.Offset) {
	a.p.tiers.confirmEviction(below)
	a.p.outputs.Evict = true
}

// DeleteBelow raises the log start, at most to the high watermark.
func (a Archive) DeleteBelow(offset ident.Offset) {
	a.p.step(a.now, a.p.tiers.raiseStart(min(offset, a.p.core.HighWatermark())))
}

// errReleased protects the log of a leader that a change of its configs has released while its archiver waited for the store.
var errReleased = errors.New("the leader has begun to serve")

// Restart replaces the log of a held leader with an empty one that continues at end. The bucket has the records from start up to
// there, in these epochs.
//
// It precedes a download, and fails on a full disk: discarding a partial download would let the broker recover, only to
// fill its disk again.
func (a Archive) Restart(start, end ident.Offset, epochs []epoch.Entry) error {
	if !a.p.admits(nil) {
		return errDiskFull
	}
	return a.Continue(start, &layout.Manifest{End: end, Epochs: epochs})
}

// Continue is Restart at the end of a manifest. The transactions that are open there are then open in the log.
func (a Archive) Continue(start ident.Offset, m *layout.Manifest) error {
	if !a.p.core.Metadata().Held {
		return errReleased
	}
	var open []log.ProducerState
	for _, t := range m.Open {
		open = append(open, log.ProducerState{ID: t.ProducerID, Epoch: t.ProducerEpoch, TransactionStart: t.First})
	}
	var err error
	if start == m.End && len(open) == 0 && !a.p.tiers.both.Attached() {
		err = a.p.log.TruncateFully(m.End)
	} else {
		epochs := tierlog.Between(m.Epochs, start, m.End)
		err = a.p.tiers.reseed(tierlog.Seed{Start: start, Offset: m.End, Epochs: epochs, Producers: log.TransactionSnapshot(open)})
	}
	a.p.step(a.now, replication.TruncateDone{})
	return a.check("restart the log", err)
}

// Trim removes the records of a held leader that are below start, or at or above end. A local record must remain.
func (a Archive) Trim(start, end ident.Offset) error {
	if !a.p.core.Metadata().Held {
		return errReleased
	}
	if err := a.check("truncate", a.p.log.Truncate(end)); err != nil {
		return err
	}
	a.p.step(a.now, a.p.tiers.raiseStart(min(start, a.p.log.EndOffset())))
	a.p.step(a.now, replication.TruncateDone{})
	return a.p.health.failure
}

// ErrRejected reports restored batches that are malformed or do not continue the log, which is unchanged.
var ErrRejected = errors.New("the log has rejected the batches")

// Append writes restored batches to the log of a held leader, at their offsets. Their leader epochs must be below a limit.
func (a Archive) Append(batches []byte, belowEpoch ident.Epoch) error {
	if !a.p.core.Metadata().Held {
		return errReleased
	}
	for rest := batches; len(rest) > 0; {
		one, after, h, err := batch.Next(rest)
		if err == nil && h.IsControl() {
			_, _, err = batch.ParseMarker(one, h) // The log would take a malformed marker for a failure of its disk.
		}
		if rest = after; err != nil || h.LeaderEpoch >= belowEpoch {
			return fmt.Errorf("%w: the one at offset %d is malformed or has leader epoch %d", ErrRejected, h.BaseOffset, h.LeaderEpoch)
		}
	}
	if !a.p.admits(batches) {
		return errDiskFull
	}
	_, err := a.p.log.AppendAsFollower(batches)
	if err != nil && a.p.log.Err() == nil {
		return fmt.Errorf("%w: %w", ErrRejected, err)
	}
	return a.check("append", err)
}

// EndTransactions appends a marker for each open transaction of a held leader.
func (a Archive) EndTransactions(nowMs int64, leaderEpoch ident.Epoch, committed func(producerID int64) bool) error {
	markers := a.p.log.Producers().AbortMarkers()
	for i := range markers {
		markers[i].Commit = committed(markers[i].ProducerID)
	}
	return a.appendMarkers(nowMs, leaderEpoch, markers)
}

// RepeatMarkers ends those open transactions of a held leader whose outcome a manifest records.
func (a Archive) RepeatMarkers(nowMs int64, m *layout.Manifest) error {
	decided, _ := markersFor(a.p.log.Producers(), m)
	return a.appendMarkers(nowMs, a.p.core.LeaderEpoch(), decided)
}

// markersFor returns a marker for each open transaction. The decided ones have the outcome in a manifest, which may be
// nil, and the others abort.
func markersFor(producers *log.Producers, m *layout.Manifest) (decided, others []batch.Marker) {
	commits := map[int64]bool{}
	if m != nil {
		for _, t := range m.Open {
			commits[t.ProducerID] = !t.Aborted
		}
		for _, p := range producers.States() {
			if p.TransactionStart >= m.End { // This is a later transaction.
				delete(commits, p.ID)
			}
		}
	}
	for _, marker := range producers.AbortMarkers() {
		if commit, known := commits[marker.ProducerID]; known {
			marker.Commit = commit
			decided = append(decided, marker)
		} else {
			others = append(others, marker)
		}
	}
	return decided, others
}

func (a Archive) appendMarkers(nowMs int64, leaderEpoch ident.Epoch, markers []batch.Marker) error {
	if !a.p.core.Metadata().Held {
		return errReleased
	}
	var batches []byte
	for _, marker := range markers {
		batches = append(batches, marker.Batch(nowMs)...)
	}
	if len(batches) == 0 {
		return nil
	}
	_, err := a.p.log.AppendAsCoordinator(batches, leaderEpoch)
	return a.check("append", err)
}

// Release lets a held leader serve. Restored records must have been flushed.
func (a Archive) Release() {
	m := a.p.core.Metadata()
	m.Held = false
	a.p.step(a.now, m)
}

// Flush makes the log durable while the caller holds its mutex.
func (a Archive) Flush() error {
	_, err := a.p.log.Flush()
	return a.check("flush", err)
}

func (a Archive) check(what string, err error) error {
	if err != nil {
		a.p.health.fail(a.now, what, err)
	}
	return err
}
