package simulator

import (
	"errors"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/replication"
)

// isrReplica is one replica at one node, in one life of its process.
type isrReplica struct {
	n *isrNode
	p *isrPartition

	part     *exec.Partition
	minISR   int // of its topic, as it was told last: its node may know of a newer one a step earlier
	out      exec.Output
	timer    *Timer
	fetchNo  int  // names the fetch under way
	fetching bool // one is under way

	stream         *fetchstream.Receiver // of a pipelined follower
	streamRequests int
	isrDownloads

	token    replication.Token
	produces map[replication.Token]func(exec.Produced)
	deletes  map[replication.Token]ident.Offset // what DeleteRecords is to delete
	parked   map[replication.Token]*isrParked
	sessions map[isrReader]*isrParked // of followers, as a fetch session keeps them

	openedStart ident.Offset // the log start that recovery found

	passes    int  // scrubs of the whole log
	assigning bool // a directory is being told to the controller
	saidWhole bool // since it last said that records are damaged
	repairing bool // an attempt is in progress or scheduled
	examining bool // a suspect segment will be looked at
	// leaving: metadata has removed the replica, and its log may still be at work.
	leaving *log.Abandoning
}

func (p *isrPartition) dir() string { return fmt.Sprintf("/data/%s-%d", p.topic, p.id.Index) }

// open opens or makes the replica's log; nil when the disk does not let it, which ends the process.
func (n *isrNode) open(p *isrPartition) *isrReplica {
	r := &isrReplica{
		n: n, p: p, produces: map[replication.Token]func(exec.Produced){},
		deletes: map[replication.Token]ident.Offset{}, parked: map[replication.Token]*isrParked{}, sessions: map[isrReader]*isrParked{},
	}
	points := n.points[p.index]
	part, recovery, err := exec.OpenPartition(exec.PartitionConfig{
		FS: vfs.Inject(n.fs, n.fault), Dir: p.dir(), Topic: p.topic, ID: p.id,
		Log: log.Config{
			RecoveryPoint: points.recoveryPoint, StartOffset: points.logStart, CleanOffset: points.clean, LowerCheckpoints: r.lower,
			LowerCleanOffset: func(clean ident.Offset) error { n.points[p.index].clean = clean; return nil },
			Settings:         n.s.logSettings(p), CoordinatorLog: p.newMachine != nil,
		},
		FlushApart: n.s.plan.flushApart, CheckpointApart: true, TombstonePatience: 500 * time.Millisecond,
		Flush: n.flushPolicy(p),
		Replication: replication.Config{
			Self: n.id, LagTimeMax: isrLagTime, FetchBackoff: 200 * time.Millisecond,
			HighWatermark: points.highWatermark,
		},
		Cluster: n,
	})
	if errors.Is(err, errISRDisk) {
		n.diskFailed(err)
		return nil
	}
	if err != nil {
		n.s.fail("Starts: node %d: %v", n.id, err)
		return nil
	}
	r.part = part
	n.replicas[p.index] = r
	r.openedStart = r.part.Log().StartOffset()
	n.s.w.Trace("node %d opens its log of partition %d: %d to %d, high watermark %d, cut %d bytes", n.id, p.index, part.Log().StartOffset(), r.end(), part.HighWatermark(), recovery.CutBytes)
	p.check.opened(r)
	return r
}

// diskFailed has the process end soon: a node whose data directory failed stops by itself here.
func (n *isrNode) diskFailed(err error) {
	n.s.w.Trace("node %d: its disk failed: %v", n.id, err.Error())
	n.after(n.dice.Between(0, 500*time.Millisecond), func() {
		n.kill()
		n.restartAfter(n.dice.Between(10*time.Millisecond, time.Second))
	})
}

// lower is log.Config.LowerCheckpoints.
func (r *isrReplica) lower(recoveryPoint, logStart ident.Offset) error {
	points := &r.n.points[r.p.index]
	points.recoveryPoint, points.clean, points.logStart = min(points.recoveryPoint, recoveryPoint), min(points.clean, recoveryPoint), min(points.logStart, logStart)
	r.p.check.lowered(r)
	return nil
}

func (r *isrReplica) end() ident.Offset { return r.part.Log().EndOffset() }

// hasDirectory says whether the node has a directory of the partition.
func (n *isrNode) hasDirectory(p *isrPartition) bool {
	_, err := n.fs.Stat(p.dir())
	return err == nil
}

// removeDirectory deletes the partition's directory, and what the checkpoints say of it.
func (n *isrNode) removeDirectory(p *isrPartition) {
	if !n.hasDirectory(p) {
		return
	}
	n.s.counts.Removed++
	n.s.w.Trace("node %d deletes its directory of partition %d", n.id, p.index)
	if err := errors.Join(n.fs.RemoveAll(p.dir()), n.fs.SyncDir("/data")); err != nil {
		n.s.fail("Disk: node %d: %v", n.id, err)
	}
	n.points[p.index] = isrPoints{}
	p.check.removed(n)
}

// leave ends a replica that metadata has removed, and its directory with it, once nothing works on the log any more.
func (r *isrReplica) leave() {
	r.n.s.w.Trace("node %d has no replica of partition %d any more", r.n.id, r.p.index)
	r.leaving = r.part.BeginDiscard(r.n.now())
	r.part.Drain(r.n.now(), &r.out)
	r.answerAll()
	r.p.check.gone(r.n)
	if r.timer != nil {
		r.timer.Stop()
	}
	r.left()
}

// left deletes the directory when it may be.
func (r *isrReplica) left() {
	if r.leaving == nil || !r.leaving.Over() || r.n.replicas[r.p.index] != r {
		return
	}
	r.part.Discard()
	r.n.replicas[r.p.index] = nil
	r.n.removeDirectory(r.p)
	r.n.after(0, func() { r.n.applyPartition(r.p) })
}

// deliver runs f if the replica is still there; later, if its node is paused.
func (r *isrReplica) deliver(life int, f func()) {
	r.n.deliver(life, func() {
		if r.n.replicas[r.p.index] == r && r.leaving == nil {
			f()
		}
	})
}

func (r *isrReplica) after(d time.Duration, f func()) {
	life := r.n.life
	r.n.s.w.After(d, func() { r.deliver(life, f) })
}

// settle drains the executor and acts on what it says, until there is nothing more, as a loop does after each call.
func (r *isrReplica) settle() {
	for range 100 {
		now := r.n.now()
		r.part.Drain(now, &r.out)
		l := r.part.Log()
		points := &r.n.points[r.p.index]
		points.recoveryPoint, points.clean = l.FlushedOffset(), l.CleanOffset()
		if len(r.out.Deleted) > 0 { // the response waits for the checkpoint
			points.logStart = l.DurableStartOffset()
		}
		if r.out.LogStart {
			r.after(r.n.dice.Between(0, 200*time.Millisecond), r.checkpointLogStart)
		}
		r.p.check.stepped(r)
		if !r.act() {
			r.arm()
			return
		}
	}
	r.n.s.fail("Timers: node %d: its executor never comes to rest", r.n.id)
}

func (r *isrReplica) checkpointLogStart() {
	start := r.part.Log().DurableStartOffset()
	r.n.points[r.p.index].logStart = start
	r.part.LogStartCheckpointed(r.n.now(), start)
	r.settle()
}

// answerAll answers what is to be answered.
func (r *isrReplica) answerAll() {
	for _, c := range r.out.Completed {
		if reply := r.produces[c.Token]; reply != nil {
			delete(r.produces, c.Token)
			reply(c)
		}
	}
	for _, d := range r.out.Deleted {
		if r.leaving == nil {
			r.p.check.deleted(r, d, r.deletes[d.Token])
		}
		delete(r.deletes, d.Token)
	}
}

// act does what the executor wants; it says whether the executor was called again.
func (r *isrReplica) act() bool {
	n := r.n
	if err := r.out.Failed; err != nil {
		if !errors.Is(err, errISRDisk) {
			n.s.fail("Disk: node %d: log failed: %v", n.id, err)
		}
		n.diskFailed(err)
	}
	r.answerAll()
	for _, f := range r.out.Facts {
		r.p.check.fact(r, f)
	}
	if r.out.Flush {
		r.flush()
	}
	for _, d := range r.out.Damage {
		n.s.counts.Damages++
		n.s.w.Trace("node %d: %s", n.id, d.String())
	}
	if d := r.out.Discarded; d != nil {
		n.s.counts.Discards++
		n.s.w.Trace("node %d discards %d to %d", n.id, d.From, d.To)
		r.p.check.discarded(r, *d)
	}
	r.repair()
	r.assign()
	n.s.rotOver(r.p)
	if r.out.Proposal != nil {
		n.propose(r.p, *r.out.Proposal)
	}
	for _, token := range r.out.Wake {
		r.woken(token)
	}
	r.nextFetch()
	return len(r.out.Wake) > 0
}

// flush has the disk work for a while. A crash meanwhile leaves nothing of it.
func (r *isrReplica) flush() {
	f, ok := r.part.Flusher().Begin(r.n.now())
	if !ok {
		return
	}
	took := r.n.dice.Between(0, 20*time.Millisecond)
	if r.n.s.faults && r.n.s.plan.traits[traitSlowDisk] && r.n.dice.Chance(50) {
		took = r.n.dice.Between(20*time.Millisecond, 1500*time.Millisecond)
	}
	r.n.after(took, func() {
		r.part.Flusher().End(r.n.now(), f, f.Sync())
		r.worked()
	})
}

// worked settles after work beside the replica, which may have been removed meanwhile.
func (r *isrReplica) worked() {
	switch {
	case r.n.replicas[r.p.index] != r:
	case r.leaving != nil:
		r.left()
	default:
		r.settle()
	}
}

func (r *isrReplica) arm() {
	if r.timer != nil {
		r.timer.Stop()
	}
	life := r.n.life
	r.timer = r.n.s.w.At(r.n.meta.clock.when(r.part.NextDeadline()), func() {
		r.deliver(life, func() {
			r.part.Tick(r.n.now())
			r.settle()
		})
	})
}
