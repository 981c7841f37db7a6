package simulator

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// isrRot is a flipped bit in a sealed segment of one node: at most one at a time, and of a record that the other nodes
// hold whole. What all in-sync replicas have lost nobody can give back.
type isrRot struct {
	node   *isrNode
	passes int  // full scrubs of the node when it happened
	known  bool // the node has noticed
}

// rot flips a bit of a committed batch that lies in a sealed, flushed segment of the node and whole in all other
// replicas.
func (s *isrSim) rot(d Dice, p *isrPartition, n *isrNode) {
	victim := n.replica(p)
	state := s.partition(p)
	if p.rotten != nil || victim == nil || s.compact(p) || p.unclean || state.Reassigning() || s.askedLately(p) { // what another one holds whole can't be told where each compacts its own
		return
	}
	l := victim.part.Log()
	segments := l.Segments()
	from, upTo := l.StartOffset(), min(ident.Offset(len(p.check.truth)), n.points[p.index].recoveryPoint, segments[len(segments)-1])
	var others []*isrReplica
	for _, id := range state.Replicas {
		other := s.nodes[id-1].replicas[p.index]
		if other == nil || other.leaving != nil {
			return
		}
		if other != victim {
			others = append(others, other)
			upTo = min(upTo, other.end(), other.part.Log().FlushedOffset())
		}
		from = max(from, other.part.Log().StartOffset())
	}
	if from >= upTo || len(others) < 2 {
		return
	}
	o := from + ident.Offset(d.IntN(int(upTo-from)))
	chunk, err := l.Read(o, 1, l.EndOffset(), true)
	if err != nil || chunk.Bytes == 0 {
		s.fail("Disk: node %d: no batch at %d to be damaged: %v", n.id, o, err)
		return
	}
	defer chunk.Release()
	if chunk.Next > upTo || chunk.First < from {
		return
	}
	// The others may hold something else there that is still to be cut off.
	epoch, _ := l.EpochAt(chunk.Next - 1)
	for _, other := range others {
		if theirs, ok := other.part.Log().EpochAt(chunk.Next - 1); !ok || theirs != epoch {
			return
		}
	}
	r := chunk.Ranges[0]
	at := r.Pos + batch.CRCStart + int64(d.IntN(r.Len-batch.CRCStart)) // what is outside of the checksum is internal/storage/log's matter
	f, err := n.fs.OpenFile(r.File.Name(), os.O_RDWR, 0)
	b := make([]byte, 1)
	if err == nil {
		_, err = f.ReadAt(b, at)
		b[0] ^= 1 << d.IntN(8)
		if _, e := f.WriteAt(b, at); err == nil {
			err = e
		}
		err = errors.Join(err, f.Sync(), f.Close())
	}
	if err != nil {
		s.fail("Disk: node %d: %v", n.id, err)
		return
	}
	s.counts.Rots++
	p.rotten = &isrRot{node: n, passes: victim.passes}
	s.w.Trace("a bit of node %d rots in offsets %d to %d of partition %d, position %d of %s", n.id, chunk.First, chunk.Next-1, p.index, at, r.File.Name())
}

// rotten reports whether a flipped bit explains the error of a read.
func (r *isrReplica) rotten(err error) bool {
	return r.p.rotten != nil && r.p.rotten.node == r.n && errors.Is(err, log.ErrCorrupt)
}

// rotOver forgets a rot that is made good, or has gone with the records before anybody noticed.
func (s *isrSim) rotOver(p *isrPartition) {
	rot := p.rotten
	if rot == nil {
		return
	}
	n := rot.node
	r := n.replicas[p.index]
	state := s.partition(p)
	if !slices.Contains(state.Replicas, n.id) && (r == nil || r.leaving != nil) && n.following {
		p.rotten = nil // the replica is gone
		return
	}
	if r == nil || r.leaving != nil {
		return
	}
	rot.known = rot.known || r.part.Log().Damaged()
	if r.part.Core().Corruption() != (replication.CorruptionChanged{}) || lostIn(state, n.id) {
		return
	}
	// A start that recovery found, such as the base of the first segment, needs no checkpoint.
	if max(n.points[p.index].logStart, r.openedStart) < r.part.Log().StartOffset() {
		return // what is deleted, damaged or not, is there again after a crash until the checkpoint says so
	}
	// A copy that was damaged counts again when it has joined the ISR.
	if rot.known && slices.Contains(state.ISR, n.id) || !rot.known && r.passes > rot.passes+1 {
		p.rotten = nil
	}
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
	segments := r.part.Log().Segments()
	i, found := slices.BinarySearch(segments, ident.Offset(len(l.entries)))
	if !found {
		i--
	}
	r.part.Scrubber().Suspect(&log.CorruptError{Segment: segments[max(i, 0)], Err: batch.ErrCorrupt})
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
		if !lostIn(before, n.id) || lostIn(p, n.id) {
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
