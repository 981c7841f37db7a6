package exec

import (
	"github.com/highwater-io/highwater/internal/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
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
	// If compaction has removed tombstones that are not uploaded, this replica would have to upload its whole log again as leader.
	if !p.tiering.Enabled || p.closed || p.failure != nil || p.log.TombstonesRemovedBelow() > p.core.Uploaded() {
		return 0
	}
	size := p.log.Size()
	end, err := p.log.RetentionEnd(nowMs, limits, p.core.Uploaded())
	if err == nil && end > p.log.StartOffset() {
		err = p.tiers.Evict(end)
	}
	if err != nil && !p.suspect(err) {
		p.step(now, p.fail("drop uploaded segments", err))
	}
	return size - p.log.Size()
}

// retainTiered is DeleteOldSegments for a log that is or was tiered. While the bucket alone has the oldest records, retention is
// up to the leader's archiver, which knows their age and size.
func (p *Partition) retainTiered(now ident.Instant, nowMs int64, limits log.Limits) (segments int, bytes int64, err error) {
	if p.tiers.HasRemote() {
		return 0, 0, nil
	}
	segments, bytes = len(p.log.Segments()), p.log.Size()
	end, err := p.log.RetentionEnd(nowMs, limits, p.core.HighWatermark())
	if err == nil && end > p.StartOffset() {
		p.step(now, p.raiseStart(end))
	}
	if err == nil && !p.tiering.Enabled {
		err = p.tiers.Detach()
	}
	if bytes -= p.log.Size(); bytes == 0 {
		return 0, 0, err
	}
	return max(segments-len(p.log.Segments()), 1), bytes, err
}
