package simulator

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// isrChecker keeps what was promised of one partition and looks after every step of a replica whether it still holds.
// The names of the invariants are those of the replication protocol as the KIP-966 model states them:
//
//	AckedStays           what is acknowledged with acks=all is committed, where the answer says
//	CommittedStays       what is committed is the same in every log that holds it, for ever, and comes once
//	ConsistentRead       what a consumer reads is committed
//	LogMatching          one offset and epoch hold one record after one epoch, everywhere
//	SingleLeader         one node leads an epoch
//	LeaderCompleteness   whoever leads by the present epoch has all that is committed
//	LeaderCandidateCompleteness  every running member of the ISR has all that is committed
//	MonotonicHighWatermark  within a leadership; latest offsets, over all of them
//	MinISR               the high watermark stands while the ISR is below the effective min ISR
//	ReplicationQuorumSuperset  the maximal ISR of a leader that is not stale contains the controller's ISR
//	ValidISR, ValidLeader, ValidEpochs, UncleanExclusion  of what is committed of it: isr_check_metadata.go
//	LongestLog           an unclean election passes over no live replica that reported a longer log: isr_positions.go
//	Deletions, Compaction, Damage, Survival, Truncation  of what is deleted, compacted, and not whole: isr_check_cleanup.go
//
// An unclean election, which must say so, decides anew what is committed: what the first leader from then on has of it.
// What leaders of earlier epochs say and do does not count any more.
type isrChecker struct {
	s *isrSim
	p *isrPartition
	// truth is what is committed, by offset: what some leader's high watermark has passed, and so whatever was
	// acknowledged or read. It only grows, but for unclean elections.
	truth []isrEntry
	// written is every record ever written, by offset and epoch (LogMatching).
	written map[isrPosition]isrEntry
	logs    map[ident.NodeID]*isrLog
	leaders map[ident.Epoch]ident.NodeID
	seen    map[string]ident.Offset       // where an idempotent value was committed
	states  map[int32]*metadata.Partition // committed, by partition epoch
	// members are what leaders have proposed, by partition epoch: with which broker epoch each one.
	members map[isrTerm]map[ident.NodeID]int64

	floor  ident.Epoch // of the last unclean election, -1 before the first
	rebase bool        // nobody has led since then

	// last is where the last committed record of a key is, of a topic that is compacted.
	last map[string]ident.Offset
	// toldStart is to where a node has said that records are deleted: none of them may come back there.
	toldStart map[ident.NodeID]ident.Offset
	// ackedStart is the highest log start that was acknowledged since startFloor, the epoch of the last election that was
	// marked unclean, or 0.
	ackedStart ident.Offset
	startFloor ident.Epoch

	// decidedStart is the highest log start that retention or a DeleteRecords has chosen.
	decidedStart ident.Offset
	// logStart is the highest log start that any log had.
	logStart    ident.Offset
	latest      ident.Offset // answered to ListOffsets
	latestEpoch ident.Epoch
}

type isrEntry struct {
	value  string
	epoch  ident.Epoch
	before ident.Epoch // epoch of the record before
}

// isrTerm names what a proposal rests on.
type isrTerm struct {
	leader    ident.Epoch
	partition int32
}

type isrPosition struct {
	offset ident.Offset
	epoch  ident.Epoch
}

// isrLog is a node's log as the checker has read it.
type isrLog struct {
	entries []isrEntry
	agrees  int // entries that are known to be the truth's
	role    replication.Role
	epoch   ident.Epoch
	hw      ident.Offset
}

func newISRChecker(s *isrSim, p *isrPartition) *isrChecker {
	return &isrChecker{
		s: s, p: p, written: map[isrPosition]isrEntry{}, logs: map[ident.NodeID]*isrLog{}, floor: -1,
		leaders: map[ident.Epoch]ident.NodeID{}, seen: map[string]ident.Offset{}, states: map[int32]*metadata.Partition{},
		members: map[isrTerm]map[ident.NodeID]int64{}, last: map[string]ident.Offset{}, toldStart: map[ident.NodeID]ident.Offset{},
	}
}

// replicas are those that are there, by node.
func (c *isrChecker) replicas() (list []*isrReplica) {
	for _, n := range c.s.nodes {
		if r := n.replicas[c.p.index]; r != nil && r.leaving == nil {
			list = append(list, r)
		}
	}
	return list
}

// opened begins a life of a log.
func (c *isrChecker) opened(r *isrReplica) {
	c.logs[r.n.id] = &isrLog{epoch: -1}
	if start, told := r.part.Log().StartOffset(), c.toldStart[r.n.id]; start < told {
		c.s.fail("Deletions: node %d: its log starts at %d after a restart, it had said that all below %d is deleted", r.n.id, start, told)
	}
	c.stepped(r)
}

func (c *isrChecker) gone(n *isrNode) { delete(c.logs, n.id) }

// removed: the node's directory is gone.
func (c *isrChecker) removed(n *isrNode) { delete(c.toldStart, n.id) }

// counts says whether what a replica says counts, of an epoch no older than the last unclean election.
func (c *isrChecker) counts(epoch ident.Epoch) bool { return epoch >= c.floor }

// stepped looks at a replica after its executor has done something.
func (c *isrChecker) stepped(r *isrReplica) {
	n := r.n
	l := c.logs[n.id]
	core := r.part.Core()
	c.intact(r)
	c.startsAsDecided(r)
	if !c.follow(r, l) {
		return // it is about to find out that it is damaged
	}
	if core.Role() != l.role || core.LeaderEpoch() != l.epoch {
		l.role, l.epoch, l.hw = core.Role(), core.LeaderEpoch(), core.HighWatermark()
		c.s.w.Trace("node %d is %s of partition %d in epoch %d, end %d, high watermark %d", n.id, l.role.String(), c.p.index, l.epoch, len(l.entries), l.hw)
		if l.role == replication.Leader {
			c.elected(n, l)
		}
	}
	hw := core.HighWatermark()
	if l.role == replication.Leader {
		if hw < l.hw {
			c.s.fail("MonotonicHighWatermark: of leader %d went back from %d to %d in epoch %d", n.id, l.hw, hw, l.epoch)
		}
		if hw > l.hw {
			c.minISR(r, hw)
		}
		if c.counts(l.epoch) && !c.rebase { // else it leads by metadata of the past, after an unclean election
			c.commit(l, hw)
			c.maximalISR(r)
			c.latestOffset(r)
		}
	}
	l.hw = hw
	// A log that failed may have stopped in the middle of a change; nobody is served from it, nothing of it is written down.
	if l.role != replication.Failed && int(hw) > len(l.entries) {
		c.s.fail("Truncation: node %d: high watermark %d beyond the end %d", n.id, hw, len(l.entries))
	}
	if c.floor < 0 || l.role == replication.Leader && c.counts(l.epoch) && !c.rebase {
		c.compare(n, l, min(int(hw), len(l.entries)))
	}
	c.s.noteFlushed(n)
	c.complete(r, l)
	if c.s.opts.Visit != nil {
		c.s.opts.Visit(c.abstract())
	}
}

// follow reads what is new in a node's log.
// It says false when that waits for the node to find out that something of it is damaged.
func (c *isrChecker) follow(r *isrReplica, l *isrLog) bool {
	n := r.n
	end := int(r.end())
	if end < len(l.entries) {
		c.s.counts.Truncations++
		c.s.w.Trace("node %d truncated partition %d from %d to %d", n.id, c.p.index, len(l.entries), end)
		l.entries = l.entries[:end]
		l.agrees = min(l.agrees, end)
	}
	if start := int(r.part.Log().StartOffset()); c.p.unclean {
		for i := range min(start, len(l.entries)) {
			l.entries[i] = unknownEntry
		}
		for len(l.entries) < start {
			l.entries = append(l.entries, unknownEntry)
		}
	} else if start > l.agrees {
		// Reset, or opened after retention. What it does not show is taken as what it was.
		if start > len(c.truth) {
			c.s.fail("Truncation: node %d: log starts at %d, committed are %d records", n.id, start, len(c.truth))
			return true
		}
		l.entries = append(append(l.entries[:0:0], c.truth[:start]...), l.entries[min(start, len(l.entries)):]...)
		l.agrees = start
	}
	c.logStart = max(c.logStart, r.part.Log().StartOffset())
	for len(l.entries) < end && c.s.violation() == "" {
		chunk, err := r.part.Log().Read(ident.Offset(len(l.entries)), 1<<20, ident.Offset(end), true)
		if r.rotten(err) {
			if !c.damage(r, l) {
				return false
			}
			continue
		}
		if err != nil {
			c.s.fail("Disk: node %d: read at %d: %v", n.id, len(l.entries), err)
			return true
		}
		data, err := storedBytes(chunk)
		chunk.Release()
		if err != nil || len(data) == 0 {
			c.s.fail("Disk: node %d: read at %d of %d: %d bytes, %v", n.id, len(l.entries), end, len(data), err)
			return true
		}
		if !c.parse(r, l, data) {
			c.damage(r, l)
			return false
		}
	}
	return true
}

// parse says false where it meets a batch that the node does not know to be damaged.
func (c *isrChecker) parse(r *isrReplica, l *isrLog, data []byte) bool {
	n := r.n
	for len(data) > 0 {
		one, rest, h, err := batch.Next(data)
		if err == nil && c.p.rotOf(n) != nil && batch.VerifyCRC(one, h) != nil {
			return false
		}
		if err != nil {
			c.s.fail("Disk: node %d: batch: %v", n.id, err)
			return true
		}
		for rec, err := range batch.Records(one) {
			if err == nil && rec.Offset < r.part.Log().StartOffset() {
				continue // deleted, of a batch that reaches beyond
			}
			if err == nil {
				c.gap(n, l, rec.Offset)
			}
			if err != nil || int(rec.Offset) != len(l.entries) {
				c.s.fail("Disk: node %d: record at offset %d, want %d: %v", n.id, rec.Offset, len(l.entries), err)
				return true
			}
			e := isrEntry{value: c.s.valueOf(c.p, h, rec), epoch: h.LeaderEpoch, before: -1}
			if i := len(l.entries); i > 0 && (!c.p.unclean || !c.s.shortened(c.p)) {
				e.before = l.entries[i-1].epoch
			}
			c.logMatching(n, rec.Offset, e)
			l.entries = append(l.entries, e)
		}
		c.gap(n, l, h.NextOffset())
		data = rest
	}
	return true
}

// logMatching: the same offset and epoch hold the same record after the same epoch, everywhere and for ever.
func (c *isrChecker) logMatching(n *isrNode, offset ident.Offset, e isrEntry) {
	at := isrPosition{offset, e.epoch}
	if known, ok := c.written[at]; ok && known != e {
		c.s.fail("LogMatching: node %d has %v at offset %d, another had %v", n.id, e, offset, known)
	}
	c.written[at] = e
}

// elected: one leader per epoch, and it has everything that was committed.
func (c *isrChecker) elected(n *isrNode, l *isrLog) {
	c.s.counts.Leaderships++
	if other, ok := c.leaders[l.epoch]; ok && other != n.id {
		c.s.fail("SingleLeader: nodes %d and %d lead partition %d in epoch %d", other, n.id, c.p.index, l.epoch)
	}
	c.leaders[l.epoch] = n.id
	if c.s.partition(c.p).LeaderEpoch != l.epoch {
		return // it leads by metadata of the past; nothing can be committed by it
	}
	if c.rebase {
		c.begin(n.replicas[c.p.index], l)
		return
	}
	if len(l.entries) < len(c.truth) {
		c.s.fail("LeaderCompleteness: node %d leads partition %d in epoch %d with end %d, but %d records were committed", n.id, c.p.index, l.epoch, len(l.entries), len(c.truth))
		return
	}
	c.compare(n, l, len(c.truth))
}

// begin takes what a leader after an unclean election has of what was committed, on its disk where that is what counts.
func (c *isrChecker) begin(r *isrReplica, l *isrLog) {
	common, holds := 0, len(l.entries)
	if r.part.Core().FlushAlways() {
		holds = int(r.part.Log().FlushedOffset())
	}
	for common < min(holds, len(c.truth)) && l.entries[common].matches(c.truth[common]) {
		common++
	}
	c.s.w.Trace("partition %d: %d of %d committed records are left", c.p.index, common, len(c.truth))
	c.s.counts.UncleanLosses += len(c.truth) - common
	c.truth, c.rebase = slices.Clone(l.entries[:common]), false
	maps.DeleteFunc(c.last, func(_ string, o ident.Offset) bool { return int(o) >= common })
	c.latest, c.latestEpoch = 0, 0
	for _, log := range c.logs {
		log.agrees = min(log.agrees, common)
	}
}

// commit takes what a leader's high watermark has passed as the truth.
func (c *isrChecker) commit(l *isrLog, hw ident.Offset) {
	if int(hw) > len(l.entries) {
		return // said by stepped
	}
	for len(c.truth) < int(hw) {
		offset := ident.Offset(len(c.truth))
		e := l.entries[offset]
		c.truth = append(c.truth, e)
		if c.s.compact(c.p) && e != unknownEntry && c.s.txns == nil {
			c.last[string(c.s.keyOf(c.p, e.value))] = offset
		}
		if c.idempotent(e.value) {
			// What a producer wrote below a log start is forgotten by a replica that was reset there, as in Kafka.
			if at, ok := c.seen[e.value]; ok && at >= c.logStart {
				c.s.fail("CommittedStays: idempotent value %s is committed at %d and at %d", e.value, at, offset)
			}
			c.seen[e.value] = offset
		}
	}
	if c.p.committed != nil {
		c.p.committed()
	}
	if c.s.txns != nil {
		c.s.txns.committed(c.p)
	}
}

// compare checks a prefix of a node's log against the truth.
func (c *isrChecker) compare(n *isrNode, l *isrLog, upTo int) {
	for ; l.agrees < min(upTo, len(c.truth)); l.agrees++ {
		if !l.entries[l.agrees].matches(c.truth[l.agrees]) {
			c.s.fail("CommittedStays: node %d has %v at offset %d of partition %d, committed is %v", n.id, l.entries[l.agrees], l.agrees, c.p.index, c.truth[l.agrees])
			return
		}
	}
}

// complete: every running member of the controller's ISR holds everything committed, on the disk where that is what
// counts.
func (c *isrChecker) complete(r *isrReplica, l *isrLog) {
	n, p := r.n, c.s.partition(c.p)
	if p == nil || c.rebase || !c.s.registered(n) {
		return
	}
	if !slices.Contains(p.ISR, n.id) && !slices.Contains(p.ELR, n.id) {
		return
	}
	c.keepsDeletions(r)
	holds := len(l.entries)
	if c.s.flushCounts() {
		holds = int(r.part.Log().FlushedOffset())
		if l.role == replication.Failed {
			// A reset to the leader's log start that fails midway has flushed nothing, but no record below it is needed.
			holds = max(holds, int(r.part.Log().StartOffset()))
		}
	}
	if holds < len(c.truth) {
		c.s.fail("LeaderCandidateCompleteness: node %d is in the ISR %v or ELR %v of partition %d with %d records, committed are %d", n.id, p.ISR, p.ELR, c.p.index, holds, len(c.truth))
	}
}

// minISR: the leader's high watermark has moved, so the ISR that it goes by is large enough.
func (c *isrChecker) minISR(r *isrReplica, hw ident.Offset) {
	core := r.part.Core()
	state := c.states[core.Metadata().PartitionEpoch]
	if state == nil || state.LeaderEpoch != core.LeaderEpoch() {
		c.s.fail("ValidEpochs: node %d goes by partition epoch %d of leader epoch %d, which was never committed", r.n.id, core.Metadata().PartitionEpoch, core.LeaderEpoch())
		return
	}
	if least := state.EffectiveMinISR(r.minISR); len(state.ISR) < least {
		c.s.fail("MinISR: leader %d of partition %d moves its high watermark to %d with the ISR %v; %d are wanted", r.n.id, c.p.index, hw, state.ISR, least)
	}
}

// maximalISR: the maximal ISR of a leader that is not stale contains the controller's ISR.
func (c *isrChecker) maximalISR(r *isrReplica) {
	n, core, p := r.n, r.part.Core(), c.s.partition(c.p)
	if p == nil || p.LeaderEpoch != core.LeaderEpoch() || p.Leader != n.id {
		return
	}
	maximal := core.MaximalISR()
	for _, id := range p.ISR {
		if !slices.Contains(maximal, id) {
			c.s.fail("ReplicationQuorumSuperset: leader %d has maximal ISR %v, the controller's ISR is %v", n.id, maximal, p.ISR)
		}
	}
}

// latestOffset: what ListOffsets answers never goes back, across leaders too.
func (c *isrChecker) latestOffset(r *isrReplica) {
	core := r.part.Core()
	o, code := core.LatestOffset()
	if code != replication.None || core.LeaderEpoch() < c.latestEpoch {
		return
	}
	if o < c.latest {
		c.s.fail("MonotonicHighWatermark: the latest offset went back from %d in epoch %d to %d in epoch %d", c.latest, c.latestEpoch, o, core.LeaderEpoch())
	}
	c.latest, c.latestEpoch = o, core.LeaderEpoch()
}

// acknowledged: whatever is acknowledged with acks=all is committed, where the answer says.
func (c *isrChecker) acknowledged(n *isrNode, base ident.Offset, values []string) {
	if !c.counts(n.epochOf(c.p)) || c.rebase {
		return
	}
	for i, v := range values {
		if at := int(base) + i; at >= len(c.truth) || c.truth[at].value != v {
			c.s.fail("AckedStays: node %d acknowledged %s at offset %d; committed are %d records", n.id, v, at, len(c.truth))
			return
		}
	}
}

// read: whatever a consumer reads is committed, and so never retracted.
func (c *isrChecker) read(n *isrNode, from ident.Offset, records []byte) {
	r := n.replicas[c.p.index]
	if r == nil || !c.counts(n.epochOf(c.p)) || c.rebase {
		return
	}
	if len(records) > 0 && r.part.Core().Role() == replication.Follower {
		c.s.counts.ReadAtFollowers++
	}
	if _, _, h, err := batch.Next(records); err == nil && h.BaseOffset > from && !c.s.compact(c.p) {
		c.s.fail("ConsistentRead: a consumer asked node %d for offset %d and was given what begins at %d", n.id, from, h.BaseOffset)
	}
	for len(records) > 0 {
		one, rest, h, err := batch.Next(records)
		if err != nil {
			c.s.fail("ConsistentRead: node %d: consumer's batch: %v", n.id, err)
			return
		}
		if c.p.rotOf(n) != nil && batch.VerifyCRC(one, h) != nil {
			if slices.ContainsFunc(r.part.Log().Damage(), func(d log.Damage) bool { return h.BaseOffset >= d.From && h.BaseOffset < d.To }) {
				c.s.fail("Damage: node %d serves offset %d, which it knows to be damaged", n.id, h.BaseOffset)
			}
			return // the client sees it, and asks again
		}
		for rec, err := range batch.Records(one) {
			if at := int(rec.Offset); err != nil || !c.committedAs(rec.Offset, c.s.valueOf(c.p, h, rec)) && (!c.p.unclean || rec.Offset >= from) {
				c.s.fail("ConsistentRead: a consumer read %q at offset %d from node %d; committed are %d records (%v)", rec.Value, at, n.id, len(c.truth), err)
				return
			}
		}
		records = rest
	}
}

// fact counts, and knows one that must not be: nobody truncates what is committed.
func (c *isrChecker) fact(r *isrReplica, f replication.Fact) {
	n := r.n
	c.s.w.Trace("node %d: fact %s of partition %d, replica %d %s pe %d", n.id, f.Kind.String(), c.p.index, f.Replica, string(f.Reason), f.PartitionEpoch)
	switch f.Kind {
	case replication.ISRShrunk:
		c.s.counts.Shrinks++
	case replication.ISRExpanded:
		c.s.counts.Expands++
	case replication.ReplicaReset:
		c.s.counts.Resets++
	case replication.MissedTombstones:
		c.s.counts.TombstoneResets++
	case replication.TruncatedBelowHW:
		if c.floor >= 0 {
			return
		}
		c.s.fail("Truncation: node %d truncated below its high watermark: %d to %d", n.id, f.From, f.To)
	}
}

// idempotent says whether the value came from the partition's idempotent producer.
func (c *isrChecker) idempotent(value string) bool {
	return !c.p.unclean && strings.HasPrefix(value, fmt.Sprintf("%d-", isrProducers+ident.NodeID(2*c.p.index)))
}
