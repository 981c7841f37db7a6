package exec

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/tierlog"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// PartitionConfig is what a Partition is opened with.
type PartitionConfig struct {
	FS    vfs.FS
	Dir   string // the partition's own directory, <data dir>/<topic>-<index>
	Topic string
	ID    ident.TopicPartition
	Log   log.Config
	// Replication is the core's configuration, with the checkpointed high watermark.
	Replication replication.Config
	Cluster     replication.Cluster
	// Admit, unless nil, reports whether the disk has room for that many bytes of records. Transaction markers need none.
	Admit func(bytes int) bool
	// Flush is the initial policy. It sets Replication.FlushAlways.
	Flush FlushPolicy
	// FlushApart, ScrubApart and ChoresApart leave that work to the caller, which releases its mutex while the disk is
	// busy. Output.Flush, Output.Scrub and Output.Chores request it. Otherwise Drain does the work.
	FlushApart, ScrubApart, ChoresApart bool
	// CheckpointApart specifies that the caller writes log-start-offset-checkpoint some time after Output.LogStart, and
	// then calls LogStartCheckpointed. Otherwise it must write it before it acts on that Output.
	CheckpointApart bool
	// TombstonePatience replaces MinTombstonePatience, unless it is 0.
	TombstonePatience time.Duration
	// MaxMessageBytes and TimestampAfterMaxMs are those of ProduceLimits until SetProduceLimits.
	MaxMessageBytes     int
	TimestampAfterMaxMs int64
}

// Partition is the executor of one replica. It passes produces, fetches and metadata to its replication.Replica, and
// performs the effects on its log. Its other work belongs to parts, each of which owns its state.
//
// The caller holds one mutex for a Partition and all its parts. After any call that is not read-only, it calls Drain,
// releases the mutex, and only then acts on the Output.
type Partition struct {
	// These are the fields of PartitionConfig that no part owns.
	id              ident.TopicPartition
	self            ident.NodeID
	admit           func(bytes int) bool
	wallMillis      func() int64
	checkpointApart bool

	log    *log.Log
	core   *replication.Replica
	health health
	limits ProduceLimits

	flusher     Flusher
	tiers       Tiers
	mirror      MirrorLink
	compactor   Compactor
	scrubber    Scrubber
	repairer    Repairer
	maintenance Maintenance

	// todo has the events of the step in progress, and eff the effects of its current event.
	todo []replication.Event
	eff  replication.Effects
	// outputs accumulates until Drain.
	outputs Output

	// offer and appendErr belong to the produce that is being handled.
	offer     offer
	appendErr string
	// stamps has the log append times of the produces that are not completed.
	stamps map[replication.Token]int64

	// answer is the core's response to the fetch that is being served.
	answer replication.ReadResult
	// response has the records of the fetch response that is being handled, and fetched and batches its batches.
	response []byte
	fetched  [][]byte
	batches  []replication.Batch

	// start is the last durable log start that Output.LogStart has announced. deleted wait for it to reach their offsets.
	start   ident.Offset
	deleted []replication.Deletion
}

// OpenPartition opens or creates the log and creates a replica that waits for metadata.
func OpenPartition(cfg PartitionConfig) (*Partition, log.Recovery, error) {
	cfg.Log.ChoresApart = true
	l, recovery, err := log.Open(cfg.FS, cfg.Dir, cfg.Log)
	if err != nil {
		return nil, recovery, fmt.Errorf("open the log of %s-%d: %w", cfg.Topic, cfg.ID.Index, err)
	}
	tiers, repair, err := tierlog.Open(cfg.FS, l)
	if err != nil {
		return nil, recovery, errors.Join(fmt.Errorf("open the %s of %s-%d: %w", tierlog.CheckpointFile, cfg.Topic, cfg.ID.Index, err), l.Close())
	} else if repair != "" {
		recovery.Repairs = append(recovery.Repairs, repair)
	}
	cfg.Replication.FlushAlways, cfg.Replication.CheckpointsLogStart = cfg.Flush.Always, true
	if cfg.Flush.Always {
		// Recovery may have found records that were never flushed; only what is on the disk counts from now on.
		if _, err := l.Flush(); err != nil {
			return nil, recovery, errors.Join(fmt.Errorf("flush the log of %s-%d: %w", cfg.Topic, cfg.ID.Index, err), l.Close())
		}
	}
	p := newPartition(cfg, l, tiers)
	p.scrubber.report(0, &p.outputs)
	return p, recovery, nil
}

func newPartition(cfg PartitionConfig, l *log.Log, tiers *tierlog.Log) *Partition {
	core := replication.New(cfg.Replication, tiers, cfg.Cluster)
	p := &Partition{
		id: cfg.ID, self: cfg.Replication.Self, admit: cfg.Admit, wallMillis: cfg.Log.WallMillis, checkpointApart: cfg.CheckpointApart,
		log: l, core: core, start: l.DurableStartOffset(), stamps: map[replication.Token]int64{},
	}
	p.health = health{events: p, topic: cfg.Topic, index: cfg.ID.Index}
	p.limits = ProduceLimits{MaxMessageBytes: cfg.MaxMessageBytes, TimestampAfterMaxMs: cfg.TimestampAfterMaxMs, TimestampBeforeMaxMs: math.MaxInt64}
	p.flusher = Flusher{log: l, health: &p.health, events: p, apart: cfg.FlushApart, policy: cfg.Flush}
	p.tiers = Tiers{both: tiers, local: l, core: core, health: &p.health, events: p}
	p.mirror = MirrorLink{log: l, core: core, health: &p.health, events: p}
	p.compactor = Compactor{log: l, core: core, health: &p.health, minPatience: cmp.Or(cfg.TombstonePatience, MinTombstonePatience)}
	p.repairer = Repairer{log: l, core: core, health: &p.health, flusher: &p.flusher}
	p.scrubber = Scrubber{log: l, core: core, health: &p.health, events: p, repairer: &p.repairer, apart: cfg.ScrubApart}
	p.maintenance = Maintenance{log: l, tiers: &p.tiers, core: core, health: &p.health, events: p, apart: cfg.ChoresApart}
	return p
}

// ID names the partition by its topic id.
func (p *Partition) ID() ident.TopicPartition { return p.id }

// Core is for reading the role, the epochs, the high watermark and the followers. Only the executor calls its Step.
func (p *Partition) Core() *replication.Replica { return p.core }

// Log is the local log, for reading.
func (p *Partition) Log() *log.Log { return p.log }

// Flusher returns the part that flushes the log.
func (p *Partition) Flusher() *Flusher { return &p.flusher }

// Tiers returns the part for tiered storage.
func (p *Partition) Tiers() *Tiers { return &p.tiers }

// Mirror returns the part for a mirrored topic.
func (p *Partition) Mirror() *MirrorLink { return &p.mirror }

// Compactor returns the part that compacts the log.
func (p *Partition) Compactor() *Compactor { return &p.compactor }

// Scrubber returns the part that finds corrupt records.
func (p *Partition) Scrubber() *Scrubber { return &p.scrubber }

// Repairer returns the part that replaces corrupt records.
func (p *Partition) Repairer() *Repairer { return &p.repairer }

// Maintenance returns the part that applies retention.
func (p *Partition) Maintenance() *Maintenance { return &p.maintenance }

// StartOffset is the partition's log start. That of Log is the first local offset.
func (p *Partition) StartOffset() ident.Offset { return p.tiers.both.StartOffset() }

// EpochAt returns the leader epoch of a record in either tier.
func (p *Partition) EpochAt(o ident.Offset) (ident.Epoch, bool) { return p.tiers.both.EpochAt(o) }

// Epochs returns the leader epochs of both tiers.
func (p *Partition) Epochs() []epoch.Entry { return p.tiers.both.Epochs() }

// ApplyMetadata applies a committed state of the partition, which need not be new.
func (p *Partition) ApplyMetadata(now ident.Instant, m replication.MetadataChanged) {
	serving := p.core.Role() == replication.Leader && p.core.LeaderEpoch() == m.LeaderEpoch
	if !serving {
		p.tiers.endLeadership()
	}
	if m.LeaderEpoch != p.core.LeaderEpoch() && m.Leader != ident.NoNode && p.mirror.hasIncompleteLog() {
		_, err := p.truncate(replication.Truncation{To: p.StartOffset(), Full: true}, false)
		p.health.check("empty the log", err)
		p.step(now, replication.TruncateDone{})
	}
	m.Held = p.tiers.config.HoldRecovering && m.Recovering && m.Leader == p.self && !serving
	p.step(now, m)
	p.tiers.dropRemoteIfDisabled(now)
}

// DeleteRecords requests that the leader delete the records below an offset. The result arrives in Output.Deleted,
// immediately or later.
func (p *Partition) DeleteRecords(now ident.Instant, ev replication.DeleteRecords) { p.step(now, ev) }

// AlterPartitionDone takes the controller's response to a proposal, or NetworkException or RequestTimedOut without one.
func (p *Partition) AlterPartitionDone(now ident.Instant, ev replication.AlterPartitionDone) {
	p.step(now, ev)
}

// Tick handles the timeouts that have expired.
func (p *Partition) Tick(now ident.Instant) { p.step(now, replication.Tick{}) }

// BrokersChanged reports that the brokers in the metadata have changed, even if the partition has not.
func (p *Partition) BrokersChanged(now ident.Instant) { p.step(now, replication.BrokersChanged{}) }

// NextDeadline returns the latest time for the next Tick.
func (p *Partition) NextDeadline() ident.Instant {
	return min(p.core.NextDeadline(), p.flusher.deadline())
}

// Drain does the work that the events since the last call have left, and replaces out with the Output. One flush covers
// all their appends.
func (p *Partition) Drain(now ident.Instant, out *Output) {
	p.scrubber.checkSuspects(now, &p.outputs)
	p.scrubber.report(now, &p.outputs)
	p.flusher.flushDue(now)
	p.noteLogStart(now)
	p.mirror.forgetDeletedTransactions(now)
	if p.outputs.HighWatermark {
		p.log.ForgetStable(p.core.HighWatermark())
	}
	p.maintenance.drain(now, &p.outputs)
	p.flusher.report(&p.outputs)
	p.outputs.Failed = p.health.takeFailure()
	spare := Output{Completed: out.Completed[:0], Deleted: out.Deleted[:0], Wake: out.Wake[:0], Facts: out.Facts[:0]}
	*out, p.outputs = p.outputs, spare
}

// HighWatermark is for the checkpoint.
func (p *Partition) HighWatermark() ident.Offset { return p.core.HighWatermark() }

// FailDir reports that the log directory is offline because of an error outside this partition.
func (p *Partition) FailDir(now ident.Instant, err error) { p.health.fail(now, "log directory", err) }

// Close completes everything that waits, for the next Drain, and closes the log cleanly unless it has failed.
func (p *Partition) Close(now ident.Instant) error {
	p.health.close(now)
	if err := p.log.Close(); err != nil && p.health.failure == nil {
		return fmt.Errorf("close the log of %s-%d: %w", p.health.topic, p.id.Index, err)
	}
	return nil
}

// BeginDiscard is Close for a replica whose directory is about to be deleted, so it flushes nothing. The caller waits
// for the result without the mutex, and then calls Discard.
func (p *Partition) BeginDiscard(now ident.Instant) *log.Abandoning {
	p.health.close(now)
	return p.log.BeginAbandon()
}

// Discard closes the log after BeginDiscard.
func (p *Partition) Discard() { p.log.Abandon() }
