package simulator

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// clusterChecker looks at each state of the metadata when it is committed.
//
//	ValidControllerState  nobody is in an ISR who is fenced or shutting down, but for the last one where nobody leads
//	ValidISR              the ISR and the ELR are apart and within the replicas; the leader is in the ISR; only who may joins
//	ValidEpochs           epochs only rise, the leader epoch with each change of the leader and each replica that leaves
//	ValidReassignment     replicas leave when all that stay are in sync; a move that is given up leaves min ISR whole copies
//	ValidLeader           a leader was in the ISR or the ELR, or the election is marked unclean and was allowed
//	UncleanExclusion      a life of a node that may have lost records is in no ISR before it has joined again
type clusterChecker struct {
	s *isrSim
	// joined is for each partition which registration of a node is meant by its membership in the ISR.
	joined []map[ident.NodeID]int64
}

func newClusterChecker(s *isrSim) *clusterChecker { return &clusterChecker{s: s} }

func (c *clusterChecker) committed(before, image *metadata.Image) {
	s := c.s
	c.brokers(before, image)
	for _, p := range s.parts {
		if p.id.Topic.IsZero() {
			topic, ok := image.Topic(p.topic)
			if !ok {
				continue
			}
			p.id.Topic = topic.ID
		}
		now, ok := image.Partition(p.id)
		if !ok {
			continue
		}
		old, _ := before.Partition(p.id)
		if old == nil || old.PartitionEpoch != now.PartitionEpoch {
			s.w.Trace("committed: partition %d leader %d le %d pe %d replicas %v ISR %v ELR %v adding %v removing %v", p.index, now.Leader, now.LeaderEpoch, now.PartitionEpoch,
				now.Replicas, now.ISR, now.ELR, now.Adding, now.Removing)
			p.check.committed(old, now, image)
		}
		c.members(p, now, image)
		p.tracked = image.ELR() && (p.tracked || len(now.ISR) > 1)
	}
	s.flushCommitted()
	if s.lost != nil && !s.fragile() {
		s.lost = nil
	}
}

// brokers: registrations only get newer.
func (c *clusterChecker) brokers(before, image *metadata.Image) {
	for _, n := range c.s.nodes {
		b, ok := image.Broker(n.id)
		old, had := before.Broker(n.id)
		if !ok || !had {
			continue
		}
		if b.Epoch < old.Epoch || b.Epoch == old.Epoch && b.Incarnation != old.Incarnation {
			c.s.fail("ValidEpochs: node %d goes from broker epoch %d to %d", n.id, old.Epoch, b.Epoch)
		}
		if b.Fenced != old.Fenced || b.Epoch != old.Epoch {
			c.s.w.Trace("committed: node %d epoch %d fenced %v", n.id, b.Epoch, b.Fenced)
		}
		if b.Fenced && !old.Fenced {
			c.s.counts.Fences++
		}
		if !b.Fenced && old.Fenced {
			c.s.counts.Unfences++
		}
		if b.InControlledShutdown && !old.InControlledShutdown {
			c.s.counts.Shutdowns++
		}
	}
}

// members: whoever is in an ISR may be there.
func (c *clusterChecker) members(p *isrPartition, now *metadata.Partition, image *metadata.Image) {
	for len(c.joined) <= p.index {
		c.joined = append(c.joined, map[ident.NodeID]int64{})
	}
	joined := c.joined[p.index]
	for id := range joined {
		if !slices.Contains(now.ISR, id) {
			delete(joined, id)
		}
	}
	last := len(now.ISR) == 1 && now.Leader == ident.NoNode
	for _, id := range now.ISR {
		b, ok := image.Broker(id)
		if !ok || !b.Active() {
			if !last {
				c.s.fail("ValidControllerState: node %d is in the ISR %v of partition %d and not active", id, now.ISR, p.index)
			}
			continue
		}
		if epoch, ok := joined[id]; ok && epoch != b.Epoch && len(now.ISR) > 1 {
			c.s.fail("UncleanExclusion: node %d is in the ISR %v of partition %d in broker epoch %d, as it was in epoch %d", id, now.ISR, p.index, b.Epoch, epoch)
		}
		joined[id] = b.Epoch
	}
}

// committed looks at a new state of the partition.
func (c *isrChecker) committed(before, p *metadata.Partition, image *metadata.Image) {
	s := c.s
	c.states[p.PartitionEpoch] = p
	for _, list := range [][]ident.NodeID{p.ISR, p.ELR} {
		for i, id := range list {
			if !slices.Contains(p.Replicas, id) || slices.Contains(list[:i], id) {
				s.fail("ValidISR: %v is no subset of the replicas %v of partition %d", list, p.Replicas, c.p.index)
			}
		}
	}
	for _, id := range p.ELR {
		if slices.Contains(p.ISR, id) {
			s.fail("ValidISR: node %d is in the ISR %v and the ELR %v of partition %d", id, p.ISR, p.ELR, c.p.index)
		}
	}
	if least := min(isrMinISR(image, c.p), len(p.Replicas)); p.Leader != ident.NoNode && len(p.ELR) > 0 && len(p.ISR) >= least {
		s.fail("ValidISR: partition %d has the ELR %v though its ISR %v has the %d members that are wanted", c.p.index, p.ELR, p.ISR, least)
	}
	if p.Leader != ident.NoNode && !slices.Contains(p.ISR, p.Leader) {
		s.fail("ValidISR: leader %d of partition %d is not in the ISR %v", p.Leader, c.p.index, p.ISR)
	}
	if before == nil {
		return
	}
	c.epochs(before, p)
	c.replaced(before, p)
	c.givenUp(before, p, image)
	c.leader(before, p)
	c.tally(before, p, image)
	c.returns(before, p)
	for _, r := range c.replicas() {
		if l := c.logs[r.n.id]; l != nil && !r.examining {
			c.complete(r, l)
		}
	}
}

// proposed remembers by which life of each member a leader proposes it.
func (c *isrChecker) proposed(p replication.Proposal) {
	term := isrTerm{p.LeaderEpoch, p.PartitionEpoch}
	if c.members[term] == nil {
		c.members[term] = map[ident.NodeID]int64{}
	}
	for _, m := range p.ISR {
		c.members[term][m.ID] = m.BrokerEpoch
	}
}

// replaced: replicas leave when all that stay are in sync, or when they were only being added.
func (c *isrChecker) replaced(before, p *metadata.Partition) {
	for _, id := range before.Replicas {
		if slices.Contains(p.Replicas, id) || slices.Contains(before.Adding, id) {
			continue
		}
		for _, stays := range p.Replicas {
			if !slices.Contains(p.ISR, stays) {
				c.s.fail("ValidReassignment: node %d leaves the replicas of partition %d, and of those that stay, %v, node %d is not in sync", id, c.p.index, p.Replicas, stays)
				return
			}
		}
	}
}

// givenUp: a replica that was being added and holds all that is committed is dropped only while enough others do. The
// loss itself would show only when their machines die next, which few schedules bring about.
func (c *isrChecker) givenUp(before, p *metadata.Partition, image *metadata.Image) {
	whole := slices.DeleteFunc(slices.Concat(p.ISR, p.ELR), func(id ident.NodeID) bool { return lostIn(p, id) })
	if c.p.unclean || len(whole) >= min(isrMinISR(image, c.p), len(p.Replicas)-len(p.Adding)) {
		return
	}
	for _, id := range slices.Concat(before.ISR, before.ELR) {
		if slices.Contains(before.Adding, id) && !slices.Contains(p.Replicas, id) {
			c.s.fail("ValidReassignment: node %d is dropped from partition %d, and only %v hold what is committed", id, c.p.index, whole)
		}
	}
}

func (c *isrChecker) epochs(before, p *metadata.Partition) {
	if p.LeaderEpoch < before.LeaderEpoch || p.PartitionEpoch <= before.PartitionEpoch {
		c.s.fail("ValidEpochs: of partition %d went from %d/%d to %d/%d", c.p.index, before.LeaderEpoch, before.PartitionEpoch, p.LeaderEpoch, p.PartitionEpoch)
	}
	left := slices.ContainsFunc(before.Replicas, func(id ident.NodeID) bool { return !slices.Contains(p.Replicas, id) })
	if (left || p.Leader != before.Leader) && p.LeaderEpoch == before.LeaderEpoch {
		c.s.fail("ValidEpochs: leader epoch %d of partition %d stays with leader %d instead of %d, replicas %v instead of %v", p.LeaderEpoch, c.p.index,
			p.Leader, before.Leader, p.Replicas, before.Replicas)
	}
}

// leader: it was in the ISR or the ELR, or the election says that it is unclean, and was allowed.
func (c *isrChecker) leader(before, p *metadata.Partition) {
	if p.Leader == ident.NoNode || p.LeaderEpoch == before.LeaderEpoch || slices.Contains(before.ISR, p.Leader) || slices.Contains(before.ELR, p.Leader) {
		return
	}
	if len(before.ISR) == 1 && lostIn(before, before.ISR[0]) && p.RecoveryState == metadata.Recovered {
		return // whoever joins a leader whose records are damaged takes over with the same record
	}
	if before.Reassigning() && !p.Reassigning() && !slices.Contains(before.Removing, p.Leader) && p.RecoveryState == metadata.Recovered {
		return // the last leader let it in, which ended the reassignment and that leadership
	}
	if p.RecoveryState != metadata.Recovering || !slices.Equal(p.ISR, []ident.NodeID{p.Leader}) {
		c.s.fail("ValidLeader: leader %d of partition %d was not in the ISR %v nor the ELR %v, and the election is not marked as unclean", p.Leader, c.p.index, before.ISR, before.ELR)
		return
	}
	c.ackedStart, c.startFloor = 0, p.LeaderEpoch // an election that is marked unclean can lose a deletion
	if slices.Equal(before.LastKnownELR, p.ISR) || len(before.LastKnownELR) == 1 && len(before.ISR)+len(before.ELR) == 0 {
		c.s.counts.LastKnown++
		if !c.p.unclean {
			return // it led last or has a longer log than the last leader; its completeness is checked like any leader's
		}
	}
	if !c.p.unclean {
		c.s.fail("ValidLeader: leader %d of partition %d was elected out of sync, which is not allowed; the ISR was %v, the ELR %v, the last leader %v", p.Leader, c.p.index, before.ISR, before.ELR, before.LastKnownELR)
		return
	}
	c.s.counts.UncleanElections++
	c.floor, c.rebase = p.LeaderEpoch, true
}

// tally counts what happened, and knows who may not have joined.
func (c *isrChecker) tally(before, p *metadata.Partition, image *metadata.Image) {
	counts := &c.s.counts
	for _, id := range p.ISR {
		if slices.Contains(before.ISR, id) {
			continue
		}
		counts.Joined++
		if b, ok := image.Broker(id); !ok || !b.Active() {
			c.s.fail("ValidISR: node %d, which is not active, joins the ISR %v of partition %d", id, p.ISR, c.p.index)
		} else if epoch, proposed := c.members[isrTerm{before.LeaderEpoch, before.PartitionEpoch}][id]; proposed && epoch != b.Epoch && id != p.Leader {
			c.s.fail("UncleanExclusion: node %d joins the ISR %v of partition %d in broker epoch %d; the leader knew it by epoch %d", id, p.ISR, c.p.index, b.Epoch, epoch)
		}
	}
	for _, id := range before.ISR {
		if !slices.Contains(p.ISR, id) {
			counts.Left++
		}
	}
	if p.Leader != before.Leader && p.Leader != ident.NoNode {
		counts.Elections++
	}
	if p.Leader == ident.NoNode && before.Leader != ident.NoNode {
		counts.Leaderless++
	}
	switch {
	case !before.Reassigning() && p.Reassigning():
		counts.Reassignments++
	case before.Reassigning() && !p.Reassigning():
		counts.Reassigned++
	}
	if slices.ContainsFunc(before.Replicas, func(id ident.NodeID) bool { return !slices.Contains(p.Replicas, id) }) {
		counts.ReplicasRemoved++
	}
}
