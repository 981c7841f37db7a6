package simulator

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/txn"
)

// shard is the coordinator of one partition for one term of leadership. It does what the loop in
// internal/node/coordinator does, without goroutines.
type shard struct {
	n       *isrNode
	p       *isrPartition
	epoch   ident.Epoch
	machine shardMachine

	active, closed, writing bool
	timer                   *Timer
	memory                  shardMemory
	unanswered              int // requests
	// end is the offset up to which the machine has loaded or written the log.
	end ident.Offset
}

// shardMachine is a production core, with what the schedule adds to it.
type shardMachine interface {
	Load(batches []byte) error
	HasWrites() bool
	NextWrite(now group.Time) []byte
	Committed()
	TakeReplies() []func()
	NextDeadline() ident.Instant
	Tick(now group.Time)
	Close()

	start(now group.Time)
	metadataChanged(now group.Time)
}

// shardCounts is what the shards of a schedule did.
type shardCounts struct{ loads, epochsKept, slowWrites int }

// shardMemory is a group.Memory and a txn.Memory that is full when the schedule makes it so.
type shardMemory struct {
	used int64
	full bool
}

func (m *shardMemory) TryAcquire(bytes int64) bool {
	if !m.full {
		m.used += bytes
	}
	return !m.full
}

func (m *shardMemory) Overdraw(bytes int64)                 { m.used += bytes }
func (m *shardMemory) Release(bytes int64)                  { m.used -= bytes }
func (m *shardMemory) Fits(string, int64, txn.Purpose) bool { return !m.full }
func (m *shardMemory) Charge(_ string, ids, open int64)     { m.used += ids + open }

// updateShards starts and stops shards according to the node's image.
func (n *isrNode) updateShards() {
	for _, p := range n.s.parts {
		state, exists := n.image.Partition(p.id)
		leads := exists && state.Leader == n.id && p.newMachine != nil
		c := n.shard(p)
		if c != nil && leads && state.LeaderEpoch <= c.epoch+1 { // no other node can have led in between
			n.s.shardCounts.epochsKept += int(state.LeaderEpoch - c.epoch)
			if c.epoch = state.LeaderEpoch; c.active {
				c.do(c.machine.metadataChanged)
			}
			continue
		}
		if c != nil {
			c.close()
		}
		if leads {
			c = newShard(n, p, state.LeaderEpoch)
			n.shards = append(n.shards, c)
			c.after(0, c.load)
		}
	}
}

func newShard(n *isrNode, p *isrPartition, epoch ident.Epoch) *shard {
	c := &shard{n: n, p: p, epoch: epoch}
	c.machine = p.newMachine(c)
	return c
}

// shard returns the node's coordinator of a partition, or nil.
func (n *isrNode) shard(p *isrPartition) *shard {
	if i := slices.IndexFunc(n.shards, func(c *shard) bool { return c.p == p }); i >= 0 {
		return n.shards[i]
	}
	return nil
}

// activeShard returns the coordinator on a partition's leader, or nil if that has not loaded the partition.
func (s *isrSim) activeShard(p *isrPartition) *shard {
	if n := s.leaderOf(p); n != nil && n.shard(p).unavailable() == nil {
		return n.shard(p)
	}
	return nil
}

// unavailable returns the error for requests to a shard that is nil or loading.
func (c *shard) unavailable() *kerr.Error {
	switch {
	case c == nil:
		return kerr.NotCoordinator
	case !c.active:
		return kerr.CoordinatorLoadInProgress
	}
	return nil
}

func (n *isrNode) closeShards() {
	for len(n.shards) > 0 {
		n.shards[0].close()
	}
}

func (c *shard) now() group.Time {
	return group.Time{Monotonic: c.n.now(), WallMillis: (48*time.Hour + time.Duration(c.n.s.w.Now()) + c.n.meta.clock.wall).Milliseconds()}
}

// after calls f later, unless the shard is closed by then.
func (c *shard) after(d time.Duration, f func()) {
	c.n.after(d, func() {
		if !c.closed {
			f()
		}
	})
}

// load reads the next chunk of the log, and starts the machine once it has read to the log end offset.
func (c *shard) load() {
	s := c.n.s
	chunk, done := c.read()
	if err := c.machine.Load(chunk); err != nil {
		s.fail("Coordinator: node %d cannot load partition %d: %v", c.n.id, c.p.index, err)
	}
	if !done {
		c.after(c.n.dice.Between(0, 10*time.Millisecond), c.load)
		return
	}
	s.shardCounts.loads++
	s.w.Trace("node %d has loaded partition %d up to offset %d in epoch %d", c.n.id, c.p.index, c.end, c.epoch)
	c.active = true
	c.do(c.machine.start)
}

// read returns the next committed batches. done is set at the log end offset.
func (c *shard) read() (chunk []byte, done bool) {
	r := c.n.replica(c.p)
	if r == nil {
		return nil, false
	}
	res := r.read(exec.Fetch{MaxBytes: 4096, MinOne: true, Fetch: replication.Fetch{
		Replica: ident.NoNode, BrokerEpoch: -1, LeaderEpoch: c.epoch, Offset: c.end, LastFetchedEpoch: ident.UnknownEpoch,
	}})
	done = res.Code == replication.None && len(res.records) == 0 && r.part.Core().Role() == replication.Leader
	done = done && res.HighWatermark == r.end()
	r.settle()
	for rest := res.records; len(rest) > 0; {
		_, after, header, err := batch.Next(rest)
		if err != nil {
			break // Load reports it
		}
		rest, c.end = after, header.NextOffset()
	}
	return res.records, done
}

// do calls the machine, and then acts on what has become due.
func (c *shard) do(f func(now group.Time)) {
	f(c.now())
	for _, reply := range c.machine.TakeReplies() {
		reply()
	}
	if c.machine.HasWrites() && !c.writing {
		c.writing = true
		c.after(c.n.dice.Between(0, time.Millisecond), c.write)
	}
	c.arm()
}

func (c *shard) arm() {
	if c.timer != nil {
		c.timer.Stop()
	}
	c.timer = c.n.s.w.At(c.n.meta.clock.when(c.machine.NextDeadline()), func() { c.after(0, func() { c.do(c.machine.Tick) }) })
}

// leading returns the node's replica if that leads in the shard's epoch, or nil.
func (c *shard) leading() *isrReplica {
	if r := c.n.replica(c.p); r != nil && r.part.Core().Role() == replication.Leader && r.part.Core().LeaderEpoch() == c.epoch {
		return r
	}
	return nil
}

func (c *shard) retry(f func()) {
	c.after(c.n.dice.Between(5*time.Millisecond, 100*time.Millisecond), f)
}

// write appends the machine's next batches once. The timeout is much shorter than the real one, so that it often passes.
func (c *shard) write() {
	records, r := slices.Clone(c.machine.NextWrite(c.now())), c.leading()
	if len(records) == 0 {
		c.n.s.fail("Coordinator: node %d has uncommitted records in partition %d, but no batch to write", c.n.id, c.p.index)
		return
	}
	if r == nil {
		c.retry(c.write)
		return
	}
	ev := r.expect(replication.Produce{Acks: -1, Timeout: 700 * time.Millisecond}, func(res exec.Produced) {
		if res.Code == replication.None {
			c.after(0, c.committed)
			return
		}
		c.n.s.shardCounts.slowWrites++
		if res.Base == ident.UnknownOffset {
			c.retry(c.write)
		} else {
			c.retry(c.awaitCommit)
		}
	})
	r.part.ProduceAsCoordinator(c.n.now(), ev, records)
	c.end = r.end()
	r.settle()
}

// awaitCommit waits for batches that are in the log although their write has failed.
func (c *shard) awaitCommit() {
	if r := c.leading(); r != nil && r.part.HighWatermark() == r.end() {
		c.committed()
	} else {
		c.retry(c.awaitCommit)
	}
}

func (c *shard) committed() {
	c.writing = false
	c.do(func(group.Time) { c.machine.Committed() })
}

// replyOnce returns the function with which a shard's core replies to a request. It checks that there is exactly 1 reply.
func replyOnce[T any](c *shard, request string, reply group.Reply[T]) group.Reply[T] {
	c.unanswered++
	replied := false
	return func(resp *T, code *kerr.Error) {
		if replied || (resp == nil) == (code == nil) {
			c.n.s.fail("OneReply: node %d replied to %s twice, or with neither or both of a response and an error", c.n.id, request)
			return
		}
		replied = true
		c.unanswered--
		reply(resp, code)
	}
}

// close ends the term. After a crash no reply reaches a client, but the core must still release everything.
func (c *shard) close() {
	c.closed = true
	c.n.shards = slices.DeleteFunc(c.n.shards, func(other *shard) bool { return other == c })
	if c.timer != nil {
		c.timer.Stop()
	}
	c.machine.Close()
	for _, reply := range c.machine.TakeReplies() {
		reply()
	}
	if c.unanswered != 0 {
		c.n.s.fail("OneReply: node %d closed partition %d and left %d requests without a reply", c.n.id, c.p.index, c.unanswered)
	}
	if c.memory.used != 0 {
		c.n.s.fail("MemoryReturned: node %d closed partition %d and still holds %d bytes", c.n.id, c.p.index, c.memory.used)
	}
}

// deposed reports whether a later leader has committed records, so that the shard's state is out of date.
func (c *shard) deposed() bool {
	truth := c.p.check.truth
	return len(truth) > 0 && truth[len(truth)-1].epoch > c.epoch
}

// fillMemory denies memory to a partition's coordinator for up to limit.
func (s *isrSim) fillMemory(d Dice, p *isrPartition, limit time.Duration) {
	if c := s.activeShard(p); c != nil {
		s.w.Trace("node %d has no memory left for partition %d", c.n.id, c.p.index)
		c.memory.full = true
		s.w.After(d.Between(0, limit), func() { c.memory.full = false })
	}
}
