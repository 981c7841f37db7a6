package exec

import (
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/epoch"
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

// bucketState is what a leader and its archiver exchange. It ends with the leader epoch.
type bucketState struct {
	// evictionDue ends the records that wait for the archiver's check, and confirmed those that have just passed it.
	evictionDue, confirmed ident.Offset
	// manifest is nil until the archiver has compared it with the log.
	manifest *layout.Manifest
}

// SetTiering applies a topic's configs. The caller applies the metadata of the same image before it releases its mutex.
func (p *Partition) SetTiering(now ident.Instant, t Tiering) {
	if !t.Enabled {
		p.step(now, replication.Uploaded{})
	}
	p.tiering = t
}

// Tiered reports whether the topic has remote.storage.enable.
func (p *Partition) Tiered() bool { return p.tiering.Enabled }

// StartOffset is the partition's log start. That of Log is the first local offset.
func (p *Partition) StartOffset() ident.Offset { return p.tiers.StartOffset() }

// EpochAt returns the leader epoch of a record in either tier.
func (p *Partition) EpochAt(o ident.Offset) (ident.Epoch, bool) { return p.tiers.EpochAt(o) }

// Epochs returns the leader epochs of both tiers.
func (p *Partition) Epochs() []epoch.Entry { return p.tiers.Epochs() }

// ApplyMetadata takes over a committed state of the partition, known already or new.
func (p *Partition) ApplyMetadata(now ident.Instant, m replication.MetadataChanged) {
	serving := p.core.Role() == replication.Leader && p.core.LeaderEpoch() == m.LeaderEpoch
	if !serving {
		p.bucket = bucketState{}
	}
	if m.LeaderEpoch != p.core.LeaderEpoch() && m.Leader != ident.NoNode {
		p.discardIncompleteLog(now)
	}
	m.Held = p.tiering.HoldRecovering && m.Recovering && m.Leader == p.cfg.Replication.Self && !serving
	p.step(now, m)
	if !p.tiering.Enabled && p.tiers.HasRemote() && p.core.Role() == replication.Leader {
		p.step(now, p.raiseStart(p.log.StartOffset()))
	}
}

// raiseStart deletes the records below an offset, and returns the outcome for the core.
func (p *Partition) raiseStart(to ident.Offset) replication.Event {
	var err error
	switch {
	case !p.tiering.Enabled && !p.tiers.Attached():
		err = p.log.SetStartOffset(to)
	case to > p.StartOffset():
		err = p.tiers.SetStart(to)
		p.todo = append(p.todo, replication.LogStartCheckpointed{Start: p.StartOffset()})
	}
	if err != nil {
		return p.fail("raise the log start", err)
	}
	return replication.LogStartRaised{}
}

// restart carries out a truncation that leaves no local record of a log that has a tierlog.CheckpointFile.
func (p *Partition) restart(t replication.Truncation) error {
	seed := tierlog.Seed{Start: t.To, Offset: t.To}
	if !t.Full {
		seed.Start = min(p.StartOffset(), t.To)
		seed.Epochs = tierlog.Between(p.tiers.Epochs(), seed.Start, t.To)
	}
	return p.reseed(seed)
}

func (p *Partition) reseed(seed tierlog.Seed) error {
	p.todo = append(p.todo, replication.LogStartCheckpointed{Start: seed.Start})
	return p.tiers.Restart(seed)
}

// seedFor returns the encoded seed for a follower, or nil if it exceeds the limits of its fetch.
func (p *Partition) seedFor(f Fetch) ([]byte, error) {
	if f.MaxBytes <= 0 && !f.MinOne {
		return nil, nil
	}
	seed, err := p.tiers.Seed(p.core.SeedOffset())
	if err != nil {
		return nil, err
	}
	if data := seed.Encode(); f.MinOne || len(data) <= f.MaxBytes {
		return data, nil
	}
	return nil, nil
}

// receiveSeed returns the offset of the seed in a response, or 0 if it has none.
func (p *Partition) receiveSeed(data []byte) ident.Offset {
	seed, err := tierlog.ParseSeed(data)
	if err != nil {
		return 0
	}
	seed.Start = max(seed.Start, p.StartOffset()) // What this replica has deleted stays deleted.
	p.seed = &seed
	return seed.Offset
}

// Evict drops the oldest local segments that are beyond a limit and that the bucket has, and returns their size. nowMs is in ms
// since 1970.
func (p *Partition) Evict(now ident.Instant, nowMs int64, limits log.Limits) int64 {
	return p.evictBelow(now, p.evictionEnd(now, nowMs, limits, p.core.Uploaded()))
}

// Oversized reports whether the partition is tiered and its active segment exceeds the segment size.
func (p *Partition) Oversized() bool {
	return p.tiering.Enabled && p.log.ActiveSize() > p.log.Settings().SegmentBytes
}

// RollOversized seals such a segment, as the next append would. On a leader, that makes its upload due, so an idle
// partition does not hold the space for a whole upload interval.
func (p *Partition) RollOversized(now ident.Instant) {
	if p.closed || p.failure != nil || !p.Oversized() {
		return
	}
	if err := p.log.Roll(); err != nil {
		p.step(now, p.fail("roll", err))
	}
}

// EvictConfirmed is Evict, except that a leader first has its archiver check that the objects still exist. Output.Evict
// then requests another call.
func (p *Partition) EvictConfirmed(now ident.Instant, nowMs int64, limits log.Limits) int64 {
	if p.core.Role() != replication.Leader {
		return p.Evict(now, nowMs, limits)
	}
	bytes := p.evictBelow(now, p.evictionEnd(now, nowMs, limits, min(p.bucket.confirmed, p.core.Uploaded())))
	p.bucket.confirmed = 0
	p.bucket.evictionDue = p.evictionEnd(now, nowMs, limits, p.core.Uploaded())
	return bytes
}

// evictionEnd returns the offset, at most upTo, below which to drop the local records, or 0.
func (p *Partition) evictionEnd(now ident.Instant, nowMs int64, limits log.Limits, upTo ident.Offset) ident.Offset {
	if !p.tiering.Enabled || p.closed || p.failure != nil {
		return 0
	}
	end, err := p.log.EvictionEnd(nowMs, limits, upTo)
	if err != nil || end <= p.log.StartOffset() {
		p.evictionFailed(now, err)
		return 0
	}
	// The objects can be those of a replica that has compacted less. Their values must not be followed by local segments
	// that lack the tombstones, so those segments go together.
	if removed := p.log.TombstonesRemovedBelow(); removed > end {
		ends := append(p.log.Segments(), p.log.EndOffset())
		i, _ := slices.BinarySearch(ends, removed)
		if i == len(ends) || ends[i] > upTo {
			return 0
		}
		return ends[i]
	}
	return end
}

func (p *Partition) evictBelow(now ident.Instant, end ident.Offset) (bytes int64) {
	if end == 0 {
		return 0
	}
	size := p.log.Size()
	p.evictionFailed(now, p.tiers.Evict(end))
	return size - p.log.Size()
}

func (p *Partition) evictionFailed(now ident.Instant, err error) {
	if err != nil && !p.suspect(err) {
		p.step(now, p.fail("drop uploaded segments", err))
	}
}

// retainTiered is DeleteOldSegments for a log that is or was tiered. Only the leader's archiver knows the age and size
// of the records that are not local. But if a local segment is beyond the size limit, then so are all of those.
func (p *Partition) retainTiered(now ident.Instant, nowMs int64, limits log.Limits) (segments int, bytes int64, err error) {
	if p.tiers.HasRemote() {
		limits.Ms = -1
	}
	end, err := p.log.RetentionEnd(nowMs, limits, p.core.HighWatermark())
	if err == nil && end > p.log.StartOffset() {
		before, size := len(p.log.Segments()), p.log.Size()
		p.step(now, p.raiseStart(end))
		if bytes = size - p.log.Size(); bytes > 0 {
			segments = max(before-len(p.log.Segments()), 1)
		}
	}
	if err == nil && !p.tiering.Enabled {
		err = p.tiers.Detach()
	}
	return segments, bytes, err
}
