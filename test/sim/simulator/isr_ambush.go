package simulator

import (
	"slices"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// isrAmbush is what happens when a leader proposes the next time to let somebody in, and to drop somebody; nil: nothing.
type isrAmbush struct{ join, shrink *Dice }

// lieInWait has something happen at the next expansion.
func (s *isrSim) lieInWait(d Dice) {
	s.w.Trace("the next expansion will be disturbed")
	s.ambush.join = &d
}

// lieInWaitOfShrink has something happen at the next shrink.
func (s *isrSim) lieInWaitOfShrink(d Dice) {
	s.w.Trace("the next shrink will be disturbed")
	s.ambush.shrink = &d
}

// spring: a leader proposes an ISR.
func (s *isrSim) spring(n *isrNode, p *isrPartition, proposal replication.Proposal) {
	if !s.faults || !s.mayFail() {
		return
	}
	state := s.partition(p)
	i := slices.IndexFunc(proposal.ISR, func(m replication.Member) bool { return !slices.Contains(state.ISR, m.ID) })
	switch join, shrink := s.ambush.join, s.ambush.shrink; {
	case i >= 0 && join != nil:
		s.ambush.join = nil
		s.disturbJoin(*join, n, s.nodes[proposal.ISR[i].ID-1])
	case i < 0 && len(proposal.ISR) < len(state.ISR) && shrink != nil:
		s.ambush.shrink = nil
		s.raiseMinISR(*shrink, n, len(state.ISR))
	}
}

// raiseMinISR has the min ISR become what the ISR has just now, before a proposal to drop somebody arrives. The leader
// hears of neither while it is answered: who is dropped stays eligible by a minimum that it does not know.
func (s *isrSim) raiseMinISR(d Dice, n *isrNode, to int) {
	if s.plan.disk == MachineLoss && s.image.ELR() {
		return // as setMinISR
	}
	s.counts.Ambushes++
	s.w.Trace("node %d proposes to drop somebody: the min ISR is to become %d first", n.id, to)
	n.alter.lateUntil = s.w.Now().Add(d.Between(200*time.Millisecond, 800*time.Millisecond))
	value := strconv.Itoa(to)
	s.counts.MinISRs++
	s.setConfig(d, topicconfig.MinInsyncReplicas, &value)
	back := d.Between(time.Second, 3*time.Second)
	for _, other := range s.nodes {
		if other != n {
			s.q.net.Cut(other.id, n.id)
			s.w.After(back, func() { s.q.net.Mend(other.id, n.id) })
		}
	}
}

// disturbJoin disturbs a proposal to let somebody in.
func (s *isrSim) disturbJoin(d Dice, n, joiner *isrNode) {
	s.counts.Ambushes++
	if d.Chance(600) {
		s.keepBack(d, n, joiner)
		return
	}
	kind, back := d.IntN(4), d.Between(500*time.Millisecond, 4*time.Second)
	s.w.Trace("node %d proposes to let node %d in: ambush %d", n.id, joiner.id, kind)
	for _, other := range s.nodes {
		if kind < 3 && other != n { // what the leader asks does not arrive, or what it is answered
			from, to := n.id, other.id
			if kind == 2 {
				from, to = to, from
			}
			s.control.Cut(from, to)
			s.w.After(back, func() { s.control.Mend(from, to) })
		}
	}
	life := joiner.life
	s.w.After(0, func() {
		if kind != 1 && joiner.up && joiner.life == life && s.violation() == "" {
			s.counts.Kills++
			joiner.kill()
			joiner.restartAfter(d.Between(10*time.Millisecond, 500*time.Millisecond))
		} else if kind == 1 {
			s.resignController(d)
		}
	})
}

// keepBack has a proposal arrive seconds late. The leader's next attempts are lost, but for one that comes while the joiner
// is fenced, and so is refused. When the late one comes the joiner is unfenced again, and the leader has not heard of it.
func (s *isrSim) keepBack(d Dice, n, joiner *isrNode) {
	s.w.Trace("node %d proposes to let node %d in: the proposal is kept back", n.id, joiner.id)
	now := s.w.Now()
	open, shut := now.Add(1800*time.Millisecond), now.Add(2400*time.Millisecond)
	n.alter.lateUntil = now.Add(d.Between(2800*time.Millisecond, 3600*time.Millisecond))
	n.alter.lost = func() bool {
		at := s.w.Now()
		return at < open || at > shut && at < now.Add(5*time.Second)
	}
	for _, other := range s.nodes {
		s.control.Cut(joiner.id, other.id)
		s.w.At(shut.Add(50*time.Millisecond), func() { s.control.Mend(joiner.id, other.id) })
		s.w.At(shut, func() {
			if s.faults && other != n {
				s.q.net.CutBoth(n.id, other.id)
				s.w.After(1500*time.Millisecond, func() { s.q.net.Mend(n.id, other.id); s.q.net.Mend(other.id, n.id) })
			}
		})
	}
}
