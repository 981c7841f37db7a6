package sim

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// mirrorSide is one cluster's replicas of a partition. The replicas are production executors. The controller is a model whose
// decisions reach all of them at the same instant.
type mirrorSide struct {
	s        *mirrorSim
	name     string
	disks    [3]*vfs.Mem
	replicas [3]*exec.Partition
	meta     replication.MetadataChanged
	link     mirrorlink.Link
	// pausedUntil keeps a follower from fetching.
	pausedUntil [3]ident.Instant
	out         exec.Output
}

func newMirrorSide(s *mirrorSim, name string) *mirrorSide {
	all := []ident.NodeID{0, 1, 2}
	c := &mirrorSide{s: s, name: name, meta: replication.MetadataChanged{LeaderEpoch: -1, Replicas: all, ISR: all, MinISR: 1}}
	for id := range c.replicas {
		c.disks[id] = vfs.NewMem()
		c.open(ident.NodeID(id), log.Config{}, 0)
	}
	c.elect(0)
	return c
}

// Broker implements replication.Cluster.
func (*mirrorSide) Broker(ident.NodeID) (replication.Broker, bool) {
	return replication.Broker{Epoch: 1}, true
}

func (c *mirrorSide) leader() *exec.Partition { return c.replicas[c.meta.Leader] }

func (c *mirrorSide) open(id ident.NodeID, config log.Config, highWatermark ident.Offset) {
	config.Settings = log.Settings{SegmentBytes: 1 << 10, IndexBytes: log.MinIndexBytes, IndexIntervalBytes: 200, Compaction: log.Compaction{
		Enabled: c.s.plan.traits[traitCompact], DeleteRetentionMs: time.Hour.Milliseconds(),
	}}
	c.s.must(c.disks[id].MkdirAll("/p", 0o755))
	var err error
	c.replicas[id], _, err = exec.OpenPartition(exec.PartitionConfig{
		FS: c.disks[id], Dir: "/p", Topic: c.name, Log: config, Cluster: c,
		Replication: replication.Config{Self: id, LagTimeMax: time.Second, FetchBackoff: 100 * time.Millisecond, HighWatermark: highWatermark},
	})
	c.s.must(err)
}

// restart stops a replica cleanly. A leader is elected again.
func (c *mirrorSide) restart(id ident.NodeID) {
	c.s.w.Trace("%s restarts replica %d", c.name, id)
	p := c.replicas[id]
	c.s.must(p.Close(c.s.w.Now()))
	c.open(id, log.Config{RecoveryPoint: p.Log().EndOffset(), StartOffset: p.Log().StartOffset(), CleanOffset: p.Log().CleanOffset()}, p.HighWatermark())
	if id == c.meta.Leader {
		c.elect(id)
	} else {
		c.publish()
	}
}

// elect starts a leader epoch. The election is unclean if the replica is not in the ISR.
func (c *mirrorSide) elect(id ident.NodeID) {
	if !slices.Contains(c.meta.ISR, id) {
		c.meta.ISR, c.meta.Recovering = []ident.NodeID{id}, true
	}
	c.meta.Leader, c.meta.LeaderEpoch = id, c.meta.LeaderEpoch+1
	c.s.w.Trace("%s elects %d in epoch %d at offset %d, ISR %v", c.name, id, c.meta.LeaderEpoch, c.replicas[id].Log().EndOffset(), c.meta.ISR)
	c.publish()
}

// relink changes the link, which starts a leader epoch.
func (c *mirrorSide) relink(state mirrorlink.State) {
	c.s.w.Trace("%s enters %s", c.name, string(state))
	if c.link.State = state; state == mirrorlink.Seeding {
		c.link.SeededAtMs = c.s.now().WallMillis
	}
	c.elect(c.meta.Leader)
}

func (c *mirrorSide) publish() {
	c.meta.PartitionEpoch++
	for _, p := range c.replicas {
		p.SetMirrorState(c.link.State)
		p.ApplyMetadata(c.s.w.Now(), c.meta)
	}
	c.settle()
}

// settle drains the replicas and commits the leader's proposal.
func (c *mirrorSide) settle() {
	for _, p := range c.replicas {
		p.Drain(c.s.w.Now(), &c.out)
		c.s.must(c.out.Failed)
		c.s.must(c.out.Refused)
		if proposal := c.out.Proposal; proposal != nil && proposal.PartitionEpoch == c.meta.PartitionEpoch {
			c.meta.ISR, c.meta.Recovering = nil, false
			for _, member := range proposal.ISR {
				c.meta.ISR = append(c.meta.ISR, member.ID)
			}
			c.publish()
		}
	}
}

// replicate lets each follower that is not paused fetch once.
func (c *mirrorSide) replicate(d Dice) {
	now := c.s.w.Now()
	for id, p := range c.replicas {
		p.Tick(now)
		position, wanted := p.NextFetch()
		if !wanted || now < c.pausedUntil[id] {
			continue
		}
		result := c.leader().Fetch(now, exec.Fetch{MaxBytes: 100 + d.IntN(2000), MinOne: true, Fetch: replication.Fetch{
			Replica: ident.NodeID(id), BrokerEpoch: 1, LeaderEpoch: position.LeaderEpoch, Offset: position.Offset, LastFetchedEpoch: position.LastFetchedEpoch,
			LogStart: position.LogStart, LogStartPending: position.LogStartPending, CompactionBasis: position.CompactionBasis,
		}})
		p.HandleFetchResponse(now, exec.FetchResponse{
			Asked: position, Code: result.Code, HighWatermark: result.HighWatermark, LeaderLogStart: result.LogStart, Diverging: result.Diverging,
			Records: c.s.bytesOf(result.Records), LeaderLog: result.LeaderLog,
		})
	}
	c.settle()
}

func (c *mirrorSide) compact(id ident.NodeID) {
	p, now := c.replicas[id], c.s.now()
	_, err := p.Log().Flush()
	c.s.must(err)
	run, err := p.BeginClean(now.Monotonic, now.WallMillis, log.CleanOptions{Map: log.NewOffsetMap(1 << 12)})
	if c.s.must(err); run == nil {
		return
	}
	for more := true; more && err == nil; {
		if more, err = run.Step(); more && err == nil {
			err = p.CommitClean(now.Monotonic, run)
		}
	}
	if done, _ := p.EndClean(now.Monotonic, run, err); done {
		c.s.counts.Compactions++
		c.s.w.Trace("%s compacts replica %d up to %d", c.name, id, run.Stats.To)
	}
	c.settle()
}
