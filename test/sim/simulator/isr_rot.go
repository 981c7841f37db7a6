package simulator

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// isrRot is corruption in one node's log of a partition. A node has at most one. Those of a partition cover different
// offsets, which every other replica holds, so each record keeps an intact copy.
type isrRot struct {
	node    *isrNode
	offsets replication.Range
	passes  int  // full scrubs of the node when it happened
	known   bool // the node has noticed
}

// rotOf returns a node's corruption, or nil.
func (p *isrPartition) rotOf(n *isrNode) *isrRot {
	if i := slices.IndexFunc(p.rots, func(rot *isrRot) bool { return rot.node == n }); i >= 0 {
		return p.rots[i]
	}
	return nil
}

// rot corrupts a node's log, and often those of the other replicas too.
func (s *isrSim) rot(d Dice, p *isrPartition, n *isrNode) {
	for _, node := range s.nodes { // Only flushed records are corrupted.
		if r := node.replica(p); r != nil && !node.broken {
			if _, err := r.part.Log().Flush(); err != nil {
				s.fail("Disk: node %d: %v", node.id, err)
			}
			r.settle()
		}
	}
	victims := []*isrNode{n}
	if d.Chance(600) {
		victims = s.nodes
	}
	for range 4 { // Many offsets may not be corrupted.
		for _, victim := range victims {
			s.corrupt(d, p, victim)
		}
	}
}

// corrupt flips a bit of one batch, or stops the node and removes, empties or truncates one segment.
func (s *isrSim) corrupt(d Dice, p *isrPartition, n *isrNode) {
	victim, state := n.replica(p), s.partition(p)
	// Replicas that compact independently may have no copy that fits, and then need an intact leader.
	crowded := p.rotOf(n) != nil || s.compact(p) && len(p.rots) > 0
	if victim == nil || n.broken || crowded || p.unclean || state.Reassigning() || s.askedLately(p) {
		return
	}
	l := victim.part.Log()
	if l.StartOffset() == l.EndOffset() {
		return
	}
	rot := &isrRot{node: n, passes: victim.passes}
	if d.Chance(750) {
		s.flipBit(d, victim, rot)
	} else {
		s.loseSegment(d, victim, rot)
	}
}

// mayCorrupt reports whether offsets are committed, and flushed and intact on every replica.
func (s *isrSim) mayCorrupt(victim *isrReplica, offsets replication.Range) bool {
	p, state := victim.p, s.partition(victim.p)
	overlaps := func(rot *isrRot) bool { return rot.offsets.From < offsets.To && offsets.From < rot.offsets.To }
	if offsets.From >= offsets.To || int(offsets.To) > len(p.check.truth) || offsets.To > victim.n.points[p.index].recoveryPoint ||
		len(state.Replicas) < 2 || !slices.Contains(state.Replicas, victim.n.id) || slices.ContainsFunc(p.rots, overlaps) {
		return false
	}
	for _, id := range state.Replicas {
		r := s.nodes[id-1].replicas[p.index]
		if r == nil || r.leaving != nil || r.n.broken {
			return false
		}
		l := r.part.Log()
		epoch, known := l.EpochAt(offsets.To - 1) // A replica may have other records there, which it has yet to truncate.
		if l.FlushedOffset() < offsets.To || l.StartOffset() > offsets.From || !known || epoch != p.check.truth[offsets.To-1].epoch {
			return false
		}
	}
	return true
}

func (s *isrSim) flipBit(d Dice, victim *isrReplica, rot *isrRot) {
	l, n := victim.part.Log(), victim.n
	o := l.StartOffset() + ident.Offset(d.IntN(int(l.EndOffset()-l.StartOffset())))
	chunk, err := l.Read(o, 1, l.EndOffset(), true)
	if err != nil || chunk.Bytes == 0 {
		s.fail("Disk: node %d: no batch at %d to be corrupted: %v", n.id, o, err)
		return
	}
	defer chunk.Release()
	// The gap that compaction has left around a batch becomes corrupt with it, and the active segment's batches count as verified.
	rot.offsets = replication.Range{From: chunk.First, To: chunk.Next}
	if chunk.Next > l.ActiveBase() || !s.mayCorrupt(victim, rot.offsets) {
		return
	}
	r := chunk.Ranges[0]
	at := r.Pos + batch.CRCStart + int64(d.IntN(r.Len-batch.CRCStart)) // internal/storage/log tests the bytes outside the checksum
	name := filepath.Join(victim.p.dir(), fmt.Sprintf("%020d.log", segmentHolding(l, chunk.First)))
	s.changeFile(n, name, func(data []byte) []byte {
		data[at] ^= 1 << d.IntN(8)
		return data
	})
	s.counts.Rots++
	victim.p.rots = append(victim.p.rots, rot)
	s.w.Trace("a bit of node %d flips in offsets %d to %d of partition %d, position %d of %s", n.id, chunk.First, chunk.Next-1, victim.p.index, at, name)
}

func segmentHolding(l *log.Log, o ident.Offset) ident.Offset {
	segments := l.Segments()
	i, found := slices.BinarySearch(segments, o)
	if !found {
		i--
	}
	return segments[max(i, 0)]
}

// loseSegment prefers the oldest and the newest segment, whose loss resembles retention and a crash.
func (s *isrSim) loseSegment(d Dice, victim *isrReplica, rot *isrRot) {
	l, n := victim.part.Log(), victim.n
	bounds := slices.Compact(append(l.Segments(), l.EndOffset()))
	i := []int{0, len(bounds) - 2, d.IntN(len(bounds) - 1)}[d.IntN(3)]
	rot.offsets = replication.Range{From: max(bounds[i], l.StartOffset()), To: bounds[i+1]}
	if !s.mayCorrupt(victim, rot.offsets) {
		return
	}
	s.counts.Kills++
	n.kill()
	n.restartAfter(d.Between(10*time.Millisecond, 2*time.Second))
	name := filepath.Join(victim.p.dir(), fmt.Sprintf("%020d.log", bounds[i]))
	if kept := d.IntN(4) - 2; kept >= 0 {
		s.changeFile(n, name, func(data []byte) []byte { return data[:kept*d.IntN(len(data))] })
	} else if err := errors.Join(n.fs.Remove(name), n.fs.SyncDir(victim.p.dir())); err != nil {
		s.fail("Disk: node %d: %v", n.id, err)
	}
	s.counts.Rots++
	s.counts.SegmentsLost++
	rot.passes = -2 // The next life of the node counts its scrubs from 0, and notices the loss when it starts.
	victim.p.rots = append(victim.p.rots, rot)
	s.w.Trace("node %d loses all or the end of %s, with offsets %d to %d", n.id, name, rot.offsets.From, rot.offsets.To-1)
}

// changeFile durably changes a file in place, so that open handles see the change.
func (s *isrSim) changeFile(n *isrNode, name string, change func([]byte) []byte) {
	data, err := vfs.ReadFile(n.fs, name)
	if err == nil {
		err = vfs.WriteFile(n.fs, name, change(data), true)
	}
	if err != nil {
		s.fail("Disk: node %d: %v", n.id, err)
	}
}

// rotten reports whether corruption explains the error of a read.
func (r *isrReplica) rotten(err error) bool {
	return r.p.rotOf(r.n) != nil && errors.Is(err, log.ErrCorrupt)
}

// rotOver forgets the corruption that is repaired, or was deleted with its records before a node noticed it.
func (s *isrSim) rotOver(p *isrPartition) {
	p.rots = slices.DeleteFunc(p.rots, func(rot *isrRot) bool { return s.isOver(p, rot) })
}

func (s *isrSim) isOver(p *isrPartition, rot *isrRot) bool {
	n, state := rot.node, s.partition(p)
	r := n.replicas[p.index]
	if r == nil || r.leaving != nil {
		return !slices.Contains(state.Replicas, n.id) && n.up && n.following // the replica is gone
	}
	rot.known = rot.known || r.part.Log().Damaged()
	if r.part.Core().Corruption() != (replication.CorruptionChanged{}) || lostIn(state, n.id) {
		return false
	}
	// Deleted records, corrupt or not, can return after a crash until the start is checkpointed or recovery has found it.
	if max(n.points[p.index].logStart, r.openedStart) < r.part.Log().StartOffset() {
		return false
	}
	// A repaired copy counts again when it has joined the ISR.
	return rot.known && slices.Contains(state.ISR, n.id) || !rot.known && r.passes > rot.passes+1
}

func lostIn(p *metadata.Partition, id ident.NodeID) bool {
	dir, ok := p.Directory(id)
	return ok && dir == ident.LostDirectory
}

// scrub checks the whole of each log every now and then.
func (n *isrNode) scrub() {
	for _, r := range n.replicas {
		if r == nil || r.leaving != nil || n.broken {
			continue
		}
		for s := r.part.Scrubber().Begin(1 << 20); s != nil; s = r.part.Scrubber().Begin(1 << 20) {
			r.part.Scrubber().End(n.now(), s, s.Run())
		}
		r.passes++
		r.settle()
	}
	n.after(n.dice.Between(500*time.Millisecond, 2*time.Second), n.scrub)
}

// assign tells the controller what the replica wishes, until it has taken it.
func (r *isrReplica) assign() {
	n := r.n
	if r.assigning || n.brokerEpoch < 0 || r.part.Core().DirectoryAssignment() == replication.NoAssignment {
		return
	}
	req := kmsg.NewPtrAssignReplicasToDirsRequest()
	req.BrokerID, req.BrokerEpoch = int32(n.id), n.brokerEpoch
	dir, topic := kmsg.NewAssignReplicasToDirsRequestDirectory(), kmsg.NewAssignReplicasToDirsRequestDirectoryTopic()
	if dir.ID = n.dir; r.part.Core().DirectoryAssignment() == replication.AssignLost {
		dir.ID, r.saidWhole = ident.LostDirectory, false
	} else if _, refilling := r.part.Log().Refilling(); !refilling && !r.part.Log().Damaged() {
		r.saidWhole = true
	}
	topic.TopicID = r.p.id.Topic
	part := kmsg.NewAssignReplicasToDirsRequestDirectoryTopicPartition()
	part.Partition = r.p.id.Index
	topic.Partitions = append(topic.Partitions, part)
	dir.Topics = append(dir.Topics, topic)
	req.Directories = append(req.Directories, dir)
	n.s.w.Trace("node %d assigns its replica of partition %d to directory %s", n.id, r.p.index, ident.UUID(dir.ID).String())
	r.assigning = true
	n.ask(req, func(kmsg.Response) {})
	r.after(300*time.Millisecond, func() {
		r.assigning = false
		r.assign()
	})
}

// damage is what the checker makes of a log that is not whole: what the node knows to be damaged counts as what it was,
// since only committed records are. It says how far that goes, or that the node does not know yet.
func (c *isrChecker) damage(r *isrReplica, l *isrLog) (filled bool) {
	for _, d := range r.part.Log().Damage() {
		if o := ident.Offset(len(l.entries)); o >= d.From && o < d.To {
			if int(d.To) > len(c.truth) {
				c.s.fail("Damage: node %d: %s, but committed are %d records", r.n.id, d, len(c.truth))
				return false
			}
			l.entries = append(l.entries, c.truth[o:d.To]...)
			return true
		}
	}
	r.part.Log().SuspectOffset(ident.Offset(len(l.entries)))
	if !r.examining {
		r.examining = true
		r.after(0, func() {
			r.examining = false
			r.settle()
		})
	}
	return false
}

// returns: a replica that says it is whole again is, or was when it said so first.
func (c *isrChecker) returns(before, p *metadata.Partition) {
	for _, r := range c.replicas() {
		n := r.n
		if !lostIn(before, n.id) || lostIn(p, n.id) || !slices.Contains(p.Replicas, n.id) {
			continue
		}
		if _, refilling := r.part.Log().Refilling(); (r.part.Log().Damaged() || refilling) && !r.saidWhole {
			c.s.fail("Damage: node %d said that it is whole: damaged %v, refilling %v", n.id, r.part.Log().Damage(), refilling)
		}
	}
}

// identical says whether all logs hold the same bytes, from the highest log start on.
func (c *isrChecker) identical() bool {
	var want []byte
	for i, r := range c.replicas() {
		got, err := r.bytesFrom(c.highestStart())
		if err != nil {
			return false
		}
		if i == 0 {
			want = got
		} else if !bytes.Equal(got, want) {
			return false
		}
	}
	return true
}

// storedBytes returns a chunk without verifying it, because the checker must not rely on the code that it checks.
func storedBytes(chunk log.Chunk) ([]byte, error) {
	data := make([]byte, chunk.Bytes)
	rest := data
	for _, r := range chunk.Ranges {
		if n, err := r.File.ReadAt(rest[:r.Len], r.Pos); n < r.Len {
			return nil, err
		}
		rest = rest[r.Len:]
	}
	return data, nil
}

// bytesFrom reads the log from an offset to its end.
func (r *isrReplica) bytesFrom(from ident.Offset) (data []byte, err error) {
	for o := from; o < r.end(); {
		chunk, err := r.part.Log().Read(o, 1<<20, r.end(), true)
		if err == nil && chunk.Next <= o {
			err = fmt.Errorf("nothing is read at %d of %d", o, r.end())
		}
		if err == nil {
			data, err = chunk.AppendTo(data)
		}
		o = chunk.Next
		chunk.Release()
		if err != nil {
			return nil, err
		}
	}
	return data, nil
}
