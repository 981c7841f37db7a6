package simulator

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// tierConfig is what the topic's configs and the cluster's settings specify.
type tierConfig struct {
	tiered, compacted, backup bool
	fromPoint                 bool
	retention                 log.Limits
	restore                   *archive.Restore
}

// tierCluster does for a trio what internal/node/tiering and internal/node/replicas do. Its name is its prefix in the store.
type tierCluster struct {
	trio
	s      *tierSim
	stores archive.Stores
	config tierConfig
	// known is the config that each broker has received.
	known [3]tierConfig
	// archivers has nil for a broker that does not believe that it leads.
	archivers [3]*tierArchiver
	// cutOffUntil fails a broker's requests to the store.
	cutOffUntil [3]ident.Instant
	// skipped advances the monotonic clock of a broker's archivers, so that they sweep within a schedule.
	skipped [3]time.Duration

	// manifest is the latest in the store, or nil, and listed has the keys of its objects.
	manifest *layout.Manifest
	sequence int64
	listed   map[string]bool
	pages    map[string][]layout.Extent
	// lost has the keys that a fault has deleted.
	lost map[string]bool
}

// tierArchiver belongs to one process and one leader epoch.
type tierArchiver struct {
	*archive.Archiver
	cluster *tierCluster
	id      ident.NodeID
	replica *exec.Partition
	epoch   ident.Epoch
	// yield suspends its step. It is nil between steps.
	yield func(struct{}) bool
	// resume continues the step, and stop ends it.
	resume, stop func()
	requests     int
}

func newTierCluster(s *tierSim, name string, config tierConfig) *tierCluster {
	c := &tierCluster{trio: trio{scene: &s.scene, name: name}, s: s, config: config, pages: map[string][]layout.Extent{}}
	c.stores.Own = objstore.WithPrefix(s.store, c.key(""))
	c.settings = log.Settings{SegmentBytes: 1 << 10, IndexBytes: log.MinIndexBytes, IndexIntervalBytes: 200, Compaction: log.Compaction{Enabled: config.compacted, DeleteRetentionMs: 200}}
	c.lost = map[string]bool{}
	c.apply = c.applyImage
	s.store.clusters[name] = c
	return c
}

// tierPartition is the same in every cluster.
var tierPartition = ident.TopicPartition{Topic: ident.UUID{0: 1}}

var tierPartitionDir = layout.PartitionDir(tierPartition)

// key returns that of the store for one of the partition.
func (c *tierCluster) key(key string) string { return c.name + "/" + tierPartitionDir + key }

func (c *tierCluster) applyImage(id ident.NodeID, p *exec.Partition) {
	config, settings := c.config, c.settings
	c.known[id] = config
	// Replicas roll at different offsets.
	settings.SegmentBytes, settings.Compaction.Enabled = settings.SegmentBytes+200*int64(id), config.compacted
	p.Tiers().Configure(c.w.Now(), exec.Tiering{Enabled: config.tiered, HoldRecovering: config.tiered || config.restore != nil})
	_ = p.Log().SetSettings(settings) // They are valid, and settle reports a failed disk.
	p.ApplyMetadata(c.w.Now(), c.meta)
	c.s.noteLeader(c, p)
	if a := c.archivers[id]; c.meta.Leader != id {
		c.archivers[id] = nil
	} else if a == nil || a.epoch != c.meta.LeaderEpoch {
		c.archivers[id] = c.newArchiver(id, p)
	}
}

func (c *tierCluster) newArchiver(id ident.NodeID, p *exec.Partition) *tierArchiver {
	a := &tierArchiver{cluster: c, id: id, replica: p, epoch: c.meta.LeaderEpoch}
	a.Archiver = archive.New(archive.Options{
		Topic: "t", LeaderEpoch: a.epoch, Stores: c.stores, ObjectBytes: c.s.objectBytes, Replica: a.withReplica,
		Skipped: func(context.Context, layout.Range) error { return nil }, // ListedExists checks what may be skipped.
		Warn: func(message string) {
			if c.w.Trace("%s, epoch %d: %s", c.name, a.epoch, message); strings.HasPrefix(message, "dropping") {
				c.s.counts.Cuts++
			}
		},
	})
	return a
}

func (a *tierArchiver) alive() bool { return a.cluster.replicas[a.id] == a.replica }

func (a *tierArchiver) withReplica(f func(exec.Archive) error) error {
	c := a.cluster
	replica, leads := a.replica.AsArchive(c.w.Now(), a.epoch)
	if !leads || !a.alive() {
		return archive.ErrNotLeader
	}
	end := a.replica.Log().EndOffset()
	err := f(replica)
	if c == c.s.source && a.replica.Log().EndOffset() != end {
		c.s.counts.Adoptions++
	}
	c.s.noteLeader(c, a.replica)
	c.settle()
	return err
}

func (a *tierArchiver) now() archive.Time {
	return archive.Time{Monotonic: a.cluster.w.Now().Add(a.cluster.skipped[a.id]), WallMillis: a.cluster.wallMillis()}
}

func (a *tierArchiver) policy() archive.Policy {
	config := a.cluster.known[a.id]
	var pinnedSweep time.Duration
	if s := a.cluster.s; s.points != nil && a.cluster == s.source {
		pinnedSweep = s.points.sweep
		if s.healed { // The archiver must come to rest between sweeps.
			pinnedSweep = s.points.keeper.Period()
		}
	}
	return archive.Policy{
		PinnedSweep: pinnedSweep,
		Backup:      config.backup, Interval: a.cluster.s.interval, Retention: config.retention, Restore: config.restore,
		// An unclean election in a live source can discard objects that a restore has borrowed.
		SkipInvalid: config.tiered && !config.fromPoint,
	}
}

func (a *tierArchiver) poll() archive.Work {
	c := a.cluster
	work := a.Poll(a.now(), a.policy())
	// A deposed leader cannot know that it is incomplete, so only the current one's report counts.
	if c == c.s.source && a.epoch == c.meta.LeaderEpoch && c.config.backup {
		c.s.model.noteComplete(a.epoch, a.Status().CompleteAtMs)
	}
	return work
}

// work is the body of a coroutine. Unlike a broker, it lets a deposed leader finish its step.
func (a *tierArchiver) work(work archive.Work) {
	c := a.cluster
	for spins := 0; work != archive.Idle && c.failed == "" && !c.s.store.closed; work = a.poll() {
		before := a.requests
		if err := a.Step(context.Background(), a.now(), a.policy(), work); err != nil {
			c.w.Trace("%s, epoch %d: %s", c.name, a.epoch, err.Error())
		}
		if spins++; a.requests > before {
			spins = 0
		} else if spins > 10 {
			c.fail("CatchesUp: the archiver of epoch %d spins: %+v", a.epoch, a.Status())
		}
	}
}

func (c *tierCluster) tick() {
	c.replicate(c.w.Dice)
	for id := range c.archivers {
		if a := c.archivers[id]; a != nil && a.yield == nil {
			if work := a.poll(); work != archive.Idle {
				c.s.store.run(a, func() { a.work(work) })
			}
		}
	}
}

// retain applies the total retention, and then a local one.
func (c *tierCluster) retain(id ident.NodeID, local log.Limits) {
	p := c.replicas[id]
	if !c.known[id].compacted {
		_, _, _ = p.Maintenance().DeleteOldSegments(c.w.Now(), c.wallMillis(), c.known[id].retention) // settle reports a failure.
	}
	if p.Tiers().Evict(c.w.Now(), c.wallMillis(), local) > 0 {
		c.s.counts.Evictions++
		c.w.Trace("%s evicts on replica %d below %d", c.name, id, p.Log().StartOffset())
	}
	c.settle()
}

// serving returns the current leader and its archiver, or nil if it does not serve yet.
func (c *tierCluster) serving() (*exec.Partition, *tierArchiver) {
	if p := c.leader(); p.Core().Role() == replication.Leader && p.Core().LeaderEpoch() == c.meta.LeaderEpoch {
		return p, c.archivers[c.meta.Leader]
	}
	return nil, nil
}

// crashing reports whether a replica has crashed, and the controller has yet to remove it from the ISR.
func (c *tierCluster) crashing() bool {
	return slices.ContainsFunc(c.disks[:], func(d trioDisk) bool { return d.remains != nil })
}

// lists reports whether the latest manifest has an offset of a leader's log. A successor's manifest can have other records.
func (c *tierCluster) lists(leaderEpoch ident.Epoch, offset ident.Offset) bool {
	return c.manifest != nil && c.manifest.LeaderEpoch <= leaderEpoch && c.manifest.Start <= offset && offset < c.manifest.End
}
