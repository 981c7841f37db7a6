package simulator

import (
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// partition is the committed state of a partition, nil before it is created.
func (s *isrSim) partition(p *isrPartition) *metadata.Partition {
	state, ok := s.image.Partition(p.id)
	if !ok {
		return nil
	}
	return state
}

func (s *isrSim) allActive() bool {
	for _, n := range s.nodes {
		if b, ok := s.image.Broker(n.id); !ok || !b.Active() {
			return false
		}
	}
	return true
}

func (s *isrSim) allCreated() bool {
	for _, p := range s.parts {
		if s.partition(p) == nil {
			return false
		}
	}
	return true
}

// atRest says whether everything is in order again.
func (s *isrSim) atRest() bool { return s.lacking() == "" }

// lacking says what there is to be waited for.
func (s *isrSim) lacking() string {
	if what := s.q.lacking(); what != "" {
		return "the quorum: " + what
	}
	if !s.allActive() {
		return "a node is fenced"
	}
	for _, p := range s.parts {
		if what := s.lackingOf(p); what != "" {
			return fmt.Sprintf("partition %d: %s", p.index, what)
		}
	}
	for _, pr := range s.producers {
		if !pr.done() {
			return fmt.Sprintf("producer %d is not done", pr.id)
		}
	}
	for _, c := range s.consumers {
		if n := s.leaderOf(c.p); n == nil || c.offset != n.replicas[c.p.index].end() {
			return fmt.Sprintf("consumer %d is at %d", c.id, c.offset)
		}
	}
	if !s.sameLogs() {
		return "the logs are not the same"
	}
	return ""
}

func (s *isrSim) lackingOf(p *isrPartition) string {
	state := s.partition(p)
	switch {
	case state == nil:
		return "it does not exist"
	case state.Leader == ident.NoNode:
		return "nobody leads"
	case state.Reassigning():
		return "it is being reassigned"
	case len(state.ISR) != len(state.Replicas):
		return "not all are in sync"
	case len(p.rots) > 0 || slices.Contains(state.Directories, ident.LostDirectory):
		return "Survival: corrupt records have not returned, although another replica has them"
	}
	leader := s.leaderOf(p)
	if leader == nil {
		return "the leader does not know"
	}
	end := leader.replicas[p.index].end()
	for _, n := range s.nodes {
		r := n.replicas[p.index]
		if !slices.Contains(state.Replicas, n.id) {
			if r != nil || n.hasDirectory(p) {
				return fmt.Sprintf("node %d still has a replica that it should not have", n.id)
			}
			continue
		}
		switch {
		case r == nil:
			return fmt.Sprintf("node %d has no replica", n.id)
		case r.part.Core().Pending():
			return fmt.Sprintf("a proposal of node %d is in flight", n.id)
		case r.end() != end || r.part.HighWatermark() != end || r.part.Core().LeaderEpoch() != state.LeaderEpoch:
			return fmt.Sprintf("node %d has not come to the end", n.id)
		}
	}
	return ""
}

// sameLogs compares all logs. It takes long, so it is done only now and then.
func (s *isrSim) sameLogs() bool {
	if s.w.Now() < s.comparedAt.Add(isrFetchWait) {
		return s.w.Now() == s.comparedAt && s.same
	}
	s.comparedAt = s.w.Now()
	s.same = !slices.ContainsFunc(s.parts, func(p *isrPartition) bool {
		if s.compact(p) {
			return s.txns == nil && !p.check.sameTables() // txnSim.readAll compares those with transactions
		}
		return !p.check.identical()
	})
	return s.same
}

// leaderOf is the node that leads, by metadata and by what it thinks itself, nil when there is none.
func (s *isrSim) leaderOf(p *isrPartition) *isrNode {
	state := s.partition(p)
	if state == nil || state.Leader == ident.NoNode {
		return nil
	}
	n := s.nodes[state.Leader-1]
	if r := n.replicas[p.index]; r == nil || r.part.Core().Role() != replication.Leader || r.part.Core().LeaderEpoch() != state.LeaderEpoch {
		return nil
	}
	return n
}

// allWell says whether every replica is in sync under its node's present registration, and the leader sees it so.
func (s *isrSim) allWell() bool {
	for _, p := range s.parts {
		state, n := s.partition(p), s.leaderOf(p)
		if n == nil || len(state.ISR) != len(state.Replicas) || state.Reassigning() || len(p.rots) > 0 {
			return false
		}
		leader := n.replicas[p.index].part.Core()
		if leader.Pending() || leader.Metadata().PartitionEpoch != state.PartitionEpoch {
			return false
		}
		for _, f := range leader.Followers(n.meta.now()) {
			if !f.CaughtUp {
				return false
			}
		}
	}
	return s.allActive() && !slices.ContainsFunc(s.nodes, func(n *isrNode) bool {
		return !n.up || n.paused || n.broken || n.stopping || !s.registered(n)
	})
}

// registered says whether metadata knows this life of the node. A life that it does not know yet is no member of
// anything.
func (s *isrSim) registered(n *isrNode) bool {
	b, ok := s.image.Broker(n.id)
	return ok && b.Incarnation == n.incarnation
}

func (s *isrSim) describe() string {
	text := ""
	for _, p := range s.parts {
		state := s.partition(p)
		if state == nil {
			continue
		}
		text += fmt.Sprintf("; partition %d: leader %d le %d pe %d replicas %v ISR %v adding %v removing %v", p.index,
			state.Leader, state.LeaderEpoch, state.PartitionEpoch, state.Replicas, state.ISR, state.Adding, state.Removing)
		for _, rot := range p.rots {
			text += fmt.Sprintf(", node %d is corrupt in %v, known %v", rot.node.id, rot.offsets, rot.known)
		}
		for _, n := range s.nodes {
			if r := n.replicas[p.index]; r != nil {
				c := r.part.Core()
				text += fmt.Sprintf(", %d %v le %d log %d to %d hw %d pending %v", n.id, c.Role(), c.LeaderEpoch(), r.part.Log().StartOffset(), r.end(), c.HighWatermark(), c.Pending())
			}
		}
	}
	for _, n := range s.nodes {
		b, ok := s.image.Broker(n.id)
		text += fmt.Sprintf("; node %d up %v epoch %d active %v", n.id, n.up, n.brokerEpoch, ok && b.Active())
	}
	for _, p := range s.producers {
		text += fmt.Sprintf("; producer %d done %v", p.id, p.done())
	}
	for _, c := range s.consumers {
		text += fmt.Sprintf("; consumer %d at %d", c.id, c.offset)
	}
	return text + "; quorum: " + s.q.state()
}

// metadataOf turns a committed state into the event of the core.
func metadataOf(p *metadata.Partition, self ident.NodeID, minISR int) replication.MetadataChanged {
	var lost []ident.NodeID
	for _, id := range p.Replicas {
		if lostIn(p, id) {
			lost = append(lost, id)
		}
	}
	return replication.MetadataChanged{
		Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
		Replicas: p.Replicas, ISR: p.ISR, ELR: p.ELR, Recovering: p.RecoveryState == metadata.Recovering, Lost: lost, MinISR: minISR,
		Verify: p.Verifier() == self,
	}
}

// await runs until missing returns "", and violates an invariant if that takes too long. It returns false after a violation.
func (s *isrSim) await(invariant string, missing func() string) bool {
	for deadline := s.w.Now().Add(clientHealTime); s.violation() == ""; s.w.Run(s.w.Now().Add(100 * time.Millisecond)) {
		what := missing()
		if what == "" {
			return true
		}
		if s.w.Now() > deadline {
			s.fail("%s: after %v without faults: %s%s", invariant, clientHealTime, what, s.describe())
		}
	}
	return false
}
