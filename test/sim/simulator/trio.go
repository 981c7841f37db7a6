package simulator

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// trio is one cluster's 3 replicas of a partition. The replicas are production executors, and the controller is a model.
type trio struct {
	*scene
	name     string
	settings log.Settings
	// apply gives a replica the topic's configs and meta.
	apply func(id ident.NodeID, p *exec.Partition)
	// drained, unless nil, sees every output of a replica.
	drained func(id ident.NodeID, out *exec.Output)

	disks    [3]trioDisk
	replicas [3]*exec.Partition
	restarts [3]int64
	meta     replication.MetadataChanged
	// uncleanEpoch is the last leader epoch that began with an unclean election.
	uncleanEpoch ident.Epoch
	// pausedUntil keeps a follower from fetching, and staleUntil keeps metadata from a replica.
	pausedUntil, staleUntil [3]ident.Instant
	behind                  [3]bool
	out                     exec.Output
}

// start opens the replicas and elects the first. It is unclean if isr is empty.
func (c *trio) start(epoch ident.Epoch, isr ...ident.NodeID) {
	c.meta = replication.MetadataChanged{LeaderEpoch: epoch - 1, Replicas: []ident.NodeID{0, 1, 2}, ISR: isr, MinISR: 1}
	for id := range c.replicas {
		c.disks[id].mem = vfs.NewMem()
		c.open(ident.NodeID(id), log.Config{}, 0)
	}
	c.elect(0)
}

// Broker implements replication.Cluster.
func (c *trio) Broker(id ident.NodeID) (replication.Broker, bool) {
	return replication.Broker{Epoch: 1 + c.restarts[id]}, true
}

func (c *trio) leader() *exec.Partition { return c.replicas[c.meta.Leader] }

func (c *trio) open(id ident.NodeID, config log.Config, highWatermark ident.Offset) {
	disk := &c.disks[id]
	*disk = trioDisk{mem: disk.mem, logStart: config.StartOffset}
	config.Settings = c.settings
	config.LowerCheckpoints = func(_, start ident.Offset) error {
		if disk.remains != nil {
			return errCrashed
		}
		disk.logStart = min(disk.logStart, start)
		return nil
	}
	p, _, err := exec.OpenPartition(exec.PartitionConfig{
		FS: vfs.Inject(disk.mem, disk.operate), Dir: "/p", Topic: c.name, Log: config, Cluster: c, TombstonePatience: time.Second,
		Replication: replication.Config{Self: id, LagTimeMax: time.Second, FetchBackoff: 100 * time.Millisecond, HighWatermark: highWatermark},
	})
	if c.must(err); err == nil {
		c.replicas[id], c.staleUntil[id] = p, 0
	}
}

// restart stops a replica cleanly. A leader is elected again.
func (c *trio) restart(id ident.NodeID) {
	c.w.Trace("%s restarts replica %d", c.name, id)
	p := c.replicas[id]
	c.disks[id].crash = nil
	c.must(p.Close(c.w.Now()))
	c.open(id, log.Config{RecoveryPoint: p.Log().EndOffset(), StartOffset: p.Log().StartOffset(), CleanOffset: p.Log().CleanOffset()}, p.HighWatermark())
	if id == c.meta.Leader {
		c.elect(id)
	} else {
		c.publish()
	}
}

// elect starts a leader epoch. The election is unclean if the replica is not in the ISR.
func (c *trio) elect(id ident.NodeID) {
	c.meta.Leader, c.meta.LeaderEpoch = id, c.meta.LeaderEpoch+1
	if !slices.Contains(c.meta.ISR, id) {
		c.meta.ISR, c.meta.Recovering, c.uncleanEpoch = []ident.NodeID{id}, true, c.meta.LeaderEpoch
	}
	c.w.Trace("%s elects %d in epoch %d at offset %d, ISR %v, recovering: %t", c.name, id, c.meta.LeaderEpoch, c.replicas[id].Log().EndOffset(), c.meta.ISR, c.meta.Recovering)
	c.publish()
}

func (c *trio) publish() {
	c.meta.PartitionEpoch++
	c.behind = [3]bool{true, true, true}
	c.deliver()
	c.settle()
}

// deliver gives the latest metadata to the replicas that are due. Like a broker's images, it can skip states.
func (c *trio) deliver() {
	for id, p := range c.replicas {
		if c.behind[id] && c.w.Now() >= c.staleUntil[id] {
			c.behind[id] = false
			c.apply(ident.NodeID(id), p)
		}
	}
}

// settle drains the replicas, restarts those that have crashed, and commits the leader's proposal.
func (c *trio) settle() {
	for i := 0; i < len(c.replicas) && c.failed == ""; i++ {
		id, p := ident.NodeID(i), c.replicas[i]
		if p.Drain(c.w.Now(), &c.out); c.disks[id].remains != nil {
			c.recoverFromCrash(id)
			continue
		}
		c.must(c.out.Failed)
		c.must(c.out.Refused)
		if c.out.LogStart {
			c.disks[id].logStart = p.Log().DurableStartOffset()
		}
		if c.drained != nil {
			c.drained(id, &c.out)
		}
		if proposal := c.out.Proposal; proposal != nil && proposal.PartitionEpoch == c.meta.PartitionEpoch {
			c.meta.ISR, c.meta.Recovering = nil, false
			for _, member := range proposal.ISR {
				c.meta.ISR = append(c.meta.ISR, member.ID)
			}
			c.publish()
		}
	}
}

// replicate lets each follower that is not paused fetch once from the replica that it takes for the leader.
func (c *trio) replicate(d Dice) {
	now := c.w.Now()
	c.deliver()
	for id, p := range c.replicas {
		p.Tick(now)
		position, wanted := p.NextFetch()
		if !wanted || now < c.pausedUntil[id] {
			continue
		}
		result := c.replicas[position.Leader].Fetch(now, exec.Fetch{MaxBytes: 100 + d.IntN(2000), MinOne: true, Fetch: replication.Fetch{
			Replica: ident.NodeID(id), BrokerEpoch: 1 + c.restarts[id], LeaderEpoch: position.LeaderEpoch, Offset: position.Offset,
			LastFetchedEpoch: position.LastFetchedEpoch, LogStart: position.LogStart, LogStartPending: position.LogStartPending, CompactionBasis: position.CompactionBasis,
		}})
		p.HandleFetchResponse(now, exec.FetchResponse{
			Asked: position, Code: result.Code, HighWatermark: result.HighWatermark, LeaderLogStart: result.LogStart, Diverging: result.Diverging,
			Records: append(c.bytesOf(result.Records), result.Seed...), LeaderLog: result.LeaderLog,
		})
	}
	c.settle()
}

func (c *trio) flush(id ident.NodeID) {
	if _, err := c.replicas[id].Log().Flush(); c.disks[id].remains == nil {
		c.must(err)
	}
	c.settle()
}

// compact reports whether a compaction has reached its end.
func (c *trio) compact(id ident.NodeID) (done bool) {
	c.flush(id)
	defer c.settle()
	p, now := c.replicas[id], c.w.Now()
	if !p.Log().Compacted() {
		return false
	}
	run, err := p.Compactor().BeginClean(now, c.wallMillis(), log.CleanOptions{Map: log.NewOffsetMap(1 << 12)})
	if c.disks[id].remains == nil {
		c.must(err)
	}
	if run == nil {
		return false
	}
	for more := true; more && err == nil; {
		if more, err = run.Step(); more && err == nil {
			err = p.Compactor().CommitClean(now, run)
		}
	}
	if done, _ = p.Compactor().EndClean(now, run, err); done {
		c.w.Trace("%s compacts replica %d up to %d", c.name, id, run.Stats.To)
	}
	return done
}
