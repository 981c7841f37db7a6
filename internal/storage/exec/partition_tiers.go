package exec

import (
	"errors"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Tiering is a topic's use of the bucket.
type Tiering struct {
	// Enabled is remote.storage.enable. Without it, a leader deletes the records that only the bucket has.
	Enabled bool
	// HoldRecovering keeps a leader that is Recovering from serving until Archive.Release. The bucket may have committed records
	// that it lacks, and it must not give their offsets to new ones.
	HoldRecovering bool
}

// Tiers is the part of a Partition that joins its local log to the records that only the bucket has.
//
// It evicts a local record only below the offset that the leader reports as uploaded. For local retention, a leader also
// waits until its archiver has confirmed that the objects still exist (EvictConfirmed). Under disk pressure it does not
// (Evict), because that must work while the store is down.
type Tiers struct {
	// both has the offsets and epochs of both tiers. It is the log that the core sees.
	both   *tierlog.Log
	local  *log.Log
	core   *replication.Replica
	health *health
	events eventQueue

	config Tiering
	bucket bucketState
	// seed is that of the fetch response that is being handled, or nil.
	seed *tierlog.Seed
}

// bucketState is what a leader and its archiver exchange. It ends with the leader epoch.
type bucketState struct {
	// evictionDue ends the records that wait for the archiver's check, and confirmed those that have just passed it.
	evictionDue, confirmed ident.Offset
	// manifest is nil until the archiver has compared it with the log.
	manifest *layout.Manifest
}

// Configure applies a topic's configs. The caller applies the metadata of the same image before it releases its mutex.
func (t *Tiers) Configure(now ident.Instant, config Tiering) {
	if !config.Enabled {
		t.events.step(now, replication.Uploaded{})
	}
	t.config = config
}

// Enabled reports whether the topic has remote.storage.enable.
func (t *Tiers) Enabled() bool { return t.config.Enabled }

// inUse reports whether the log is tiered, or has been and still has a tierlog.CheckpointFile.
func (t *Tiers) inUse() bool { return t.config.Enabled || t.both.Attached() }

// endLeadership forgets what the archiver of the previous leader epoch has established.
func (t *Tiers) endLeadership() { t.bucket = bucketState{} }

// dropRemoteIfDisabled lets a leader delete the records that only the bucket has, once tiering is turned off.
func (t *Tiers) dropRemoteIfDisabled(now ident.Instant) {
	if !t.config.Enabled && t.both.HasRemote() && t.core.Role() == replication.Leader {
		t.events.step(now, t.raiseStart(t.local.StartOffset()))
	}
}

// confirmEviction lets the next EvictConfirmed drop the records below an offset.
func (t *Tiers) confirmEviction(below ident.Offset) {
	t.bucket.evictionDue = 0
	t.bucket.confirmed = below
}

// raiseStart deletes the records below an offset, and returns the outcome for the core.
func (t *Tiers) raiseStart(to ident.Offset) replication.Event {
	var err error
	switch {
	case !t.inUse():
		err = t.local.SetStartOffset(to)
	case to > t.both.StartOffset():
		err = t.both.SetStart(to)
		t.events.enqueue(replication.LogStartCheckpointed{Start: t.both.StartOffset()})
	}
	if err != nil {
		return t.health.record("raise the log start", err)
	}
	return replication.LogStartRaised{}
}

// restart carries out a truncation that leaves no local record of a log that has a tierlog.CheckpointFile.
func (t *Tiers) restart(cut replication.Truncation) error {
	seed := tierlog.Seed{Start: cut.To, Offset: cut.To}
	if !cut.Full {
		seed.Start = min(t.both.StartOffset(), cut.To)
		seed.Epochs = tierlog.Between(t.both.Epochs(), seed.Start, cut.To)
	}
	return t.reseed(seed)
}

func (t *Tiers) reseed(seed tierlog.Seed) error {
	t.events.enqueue(replication.LogStartCheckpointed{Start: seed.Start})
	return t.both.Restart(seed)
}

// seedFor returns the encoded seed for a follower, or nil if it exceeds the limits of its fetch.
func (t *Tiers) seedFor(f Fetch) ([]byte, error) {
	if f.MaxBytes <= 0 && !f.MinOne {
		return nil, nil
	}
	seed, err := t.both.Seed(t.core.SeedOffset())
	if err != nil {
		return nil, err
	}
	data := seed.Encode()
	if f.MinOne || len(data) <= f.MaxBytes {
		return data, nil
	}
	return nil, nil
}

// receiveSeed returns the offset of the seed in a response, or 0 if it has none.
func (t *Tiers) receiveSeed(data []byte) ident.Offset {
	seed, err := tierlog.ParseSeed(data)
	if err != nil {
		return 0
	}
	seed.Start = max(seed.Start, t.both.StartOffset()) // What this replica has deleted stays deleted.
	t.seed = &seed
	return seed.Offset
}

// Evict drops the oldest local segments that are beyond a limit and that the bucket has, and returns their size. nowMs is in ms
// since 1970.
func (t *Tiers) Evict(now ident.Instant, nowMs int64, limits log.Limits) int64 {
	return t.evictBelow(now, t.evictionEnd(now, nowMs, limits, t.core.Uploaded()))
}

// Oversized reports whether the partition is tiered and its active segment exceeds the segment size.
func (t *Tiers) Oversized() bool {
	return t.config.Enabled && t.local.ActiveSize() > t.local.Settings().SegmentBytes
}

// RollOversized seals such a segment, as the next append would. On a leader, that makes its upload due, so an idle
// partition does not hold the space for a whole upload interval.
func (t *Tiers) RollOversized(now ident.Instant) {
	if !t.health.usable() || !t.Oversized() {
		return
	}
	if err := t.local.Roll(); err != nil {
		t.health.fail(now, "roll", err)
	}
}

// EvictConfirmed is Evict, except that a leader first has its archiver check that the objects still exist. Output.Evict
// then requests another call.
func (t *Tiers) EvictConfirmed(now ident.Instant, nowMs int64, limits log.Limits) int64 {
	if t.core.Role() != replication.Leader {
		return t.Evict(now, nowMs, limits)
	}
	bytes := t.evictBelow(now, t.evictionEnd(now, nowMs, limits, min(t.bucket.confirmed, t.core.Uploaded())))
	t.bucket.confirmed = 0
	t.bucket.evictionDue = t.evictionEnd(now, nowMs, limits, t.core.Uploaded())
	return bytes
}

// evictionEnd returns the offset, at most upTo, below which to drop the local records, or 0.
func (t *Tiers) evictionEnd(now ident.Instant, nowMs int64, limits log.Limits, upTo ident.Offset) ident.Offset {
	if !t.config.Enabled || !t.health.usable() {
		return 0
	}
	end, err := t.local.EvictionEnd(nowMs, limits, upTo)
	if err != nil || end <= t.local.StartOffset() {
		t.evictionFailed(now, err)
		return 0
	}
	// The objects can be those of a replica that has compacted less. Their values must not be followed by local segments
	// that lack the tombstones, so those segments go together.
	if removed := t.local.TombstonesRemovedBelow(); removed > end {
		ends := append(t.local.Segments(), t.local.EndOffset())
		i, _ := slices.BinarySearch(ends, removed)
		if i == len(ends) || ends[i] > upTo {
			return 0
		}
		return ends[i]
	}
	return end
}

func (t *Tiers) evictBelow(now ident.Instant, end ident.Offset) (bytes int64) {
	if end == 0 {
		return 0
	}
	size := t.local.Size()
	t.evictionFailed(now, t.both.Evict(end))
	return size - t.local.Size()
}

func (t *Tiers) evictionFailed(now ident.Instant, err error) {
	if err != nil && !suspect(t.local, err) {
		t.health.fail(now, "drop uploaded segments", err)
	}
}

// retain is DeleteOldSegments for a log that is or was tiered. Only the leader's archiver knows the age and size
// of the records that are not local. But if a local segment is beyond the size limit, then so are all of those.
func (t *Tiers) retain(now ident.Instant, nowMs int64, limits log.Limits) (segments int, bytes int64, err error) {
	if t.both.HasRemote() {
		limits.Ms = -1
	}
	end, err := t.local.RetentionEnd(nowMs, limits, t.core.HighWatermark())
	if err == nil && end > t.local.StartOffset() {
		before, size := len(t.local.Segments()), t.local.Size()
		t.events.step(now, t.raiseStart(end))
		if bytes = size - t.local.Size(); bytes > 0 {
			segments = max(before-len(t.local.Segments()), 1)
		}
	}
	if err == nil && !t.config.Enabled {
		err = t.both.Detach()
	}
	return segments, bytes, err
}

// closingMarkers end the open transactions of a mirrored log for its promotion. They abort, unless the log was restored
// within a committed transaction whose records consumers already get from the bucket.
func (t *Tiers) closingMarkers() ([]batch.Marker, error) {
	first, open := t.local.Producers().FirstOpenOffset()
	if open && first < t.local.StartOffset() && t.both.HasRemote() && t.bucket.manifest == nil {
		return nil, fmt.Errorf("the outcome of the transaction at offset %d is in the bucket, which has not responded yet", first)
	}
	decided, others := markersFor(t.local.Producers(), t.bucket.manifest)
	return append(decided, others...), nil
}

// settledBelow returns the offset, at most to, at which a mirror may truncate the log without splitting a transaction
// that the bucket has.
func (t *Tiers) settledBelow(to ident.Offset) (ident.Offset, error) {
	if t.bucket.manifest == nil {
		return 0, errors.New("a tiered log cannot be truncated until the bucket has responded")
	}
	return max(t.bucket.manifest.SettledBelow(to), t.both.StartOffset()), nil
}
