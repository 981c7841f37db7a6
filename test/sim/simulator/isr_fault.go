package simulator

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
)

// isrFaults is what can go wrong, with how often it does.
var isrFaults = []choice[func(s *isrSim, d Dice, victim *isrNode)]{
	{22, "", func(s *isrSim, d Dice, n *isrNode) { s.crash(d, n) }},
	{6, "", func(s *isrSim, d Dice, _ *isrNode) { s.crashTogether(d) }},
	{12, "", func(s *isrSim, d Dice, n *isrNode) { s.pauseNode(d, n) }},
	{24, "", func(s *isrSim, d Dice, n *isrNode) { s.cut(d, n) }},
	{6, "", func(s *isrSim, d Dice, n *isrNode) { s.isolate(d, n) }},
	{6, "", func(s *isrSim, d Dice, n *isrNode) { s.slow(d, n) }},
	{8, "", func(s *isrSim, d Dice, _ *isrNode) { s.resignController(d) }},
	{18, "", func(s *isrSim, d Dice, n *isrNode) { s.retention(d, n) }},
	{6, "", func(s *isrSim, _ Dice, n *isrNode) { s.breakDisk(n) }},
	{3, "", func(s *isrSim, _ Dice, n *isrNode) { n.meta.failSync = true }},
	{20, "", func(s *isrSim, d Dice, n *isrNode) { s.lose(d, n) }},
	{34, traitRot, func(s *isrSim, d Dice, n *isrNode) { s.rot(d, s.parts[d.IntN(len(s.parts))], n) }},
	{8, traitClocks, func(s *isrSim, d Dice, n *isrNode) {
		if n.up {
			s.q.disturbClock(d, n.meta)
		}
	}},
	{14, traitGhosts, func(s *isrSim, d Dice, n *isrNode) { s.haunt(d, n) }},
	{14, "", func(s *isrSim, d Dice, _ *isrNode) { s.lieInWait(d) }},
	{5, "", func(s *isrSim, d Dice, _ *isrNode) { s.lieInWaitOfShrink(d) }},
	{8, "", func(s *isrSim, _ Dice, _ *isrNode) {
		s.w.Trace("links heal")
		for _, net := range s.networks() {
			net.Heal()
		}
	}},
}

func (s *isrSim) networks() []*Network { return []*Network{s.net, s.control, s.q.net} }

// mayFail says whether something else may go wrong or be changed now.
func (s *isrSim) mayFail() bool { return s.lost == nil && s.w.Now() >= s.calmUntil }

// fault has one fault happen, of the plan.
func (s *isrSim) fault(e plannedEvent) {
	d := e.dice
	if !s.mayFail() {
		return
	}
	victim := s.nodes[d.IntN(len(s.nodes))]
	if n := s.leaderOf(s.parts[d.IntN(len(s.parts))]); d.Chance(300) && n != nil {
		victim = n
	} else if l := s.q.leading(d); d.Chance(150) && l != nil {
		victim = s.nodes[l.id-1]
	}
	choose(d, isrFaults, s.plan.traits)(s, d, victim)
}

// crash ends a process, and where what is flushed is what counts, perhaps the whole machine.
func (s *isrSim) crash(d Dice, n *isrNode) {
	switch {
	case s.flushCounts() && d.Chance(80):
		s.blackout(d)
	case n.up && s.flushCounts() && d.Chance(700):
		s.loseMachine(d, n)
	case n.up:
		s.counts.Kills++
		n.kill()
		n.restartAfter(d.Between(10*time.Millisecond, 4*time.Second))
	}
}

// crashTogether ends several processes at once.
func (s *isrSim) crashTogether(d Dice) {
	for _, n := range s.nodes {
		if n.up && d.Chance(500) {
			s.counts.Kills++
			n.kill()
			n.restartAfter(d.Between(10*time.Millisecond, 2*time.Second))
		}
	}
}

func (s *isrSim) pauseNode(d Dice, n *isrNode) {
	if !n.up || n.paused {
		return
	}
	n.pause()
	n.resumeAfter(d.Between(10*time.Millisecond, 3*time.Second))
}

func (n *isrNode) resumeAfter(d time.Duration) {
	life := n.life
	n.s.w.After(d, func() {
		if n.up && n.life == life && n.paused && n.s.violation() == "" {
			n.s.w.Trace("node %d goes on", n.id)
			n.resume()
		}
	})
}

// cut stops one way between two nodes, for one kind of traffic or for all.
func (s *isrSim) cut(d Dice, n *isrNode) {
	other := s.nodes[d.IntN(len(s.nodes))]
	if other == n {
		return
	}
	from, to, kind := n.id, other.id, d.IntN(4)
	if d.Chance(500) {
		from, to = to, from
	}
	s.counts.Cuts++
	s.w.Trace("cut %d -> %d, kind %d", from, to, kind)
	for i, net := range s.networks() {
		if kind == i || kind == 3 {
			net.Cut(from, to)
			s.w.After(d.Between(100*time.Millisecond, 4*time.Second), func() { net.Mend(from, to) })
		}
	}
}

// isolate cuts a node off from all others, but not from the clients.
func (s *isrSim) isolate(d Dice, n *isrNode) {
	s.isolateIn(d.Between(100*time.Millisecond, 3*time.Second), n, s.networks()...)
}

func (s *isrSim) isolateIn(back time.Duration, n *isrNode, networks ...*Network) {
	s.counts.Cuts++
	s.w.Trace("node %d cut off", n.id)
	for _, net := range networks {
		for _, other := range s.nodes {
			if other != n {
				net.CutBoth(n.id, other.id)
				s.w.After(back, func() { net.Mend(n.id, other.id); net.Mend(other.id, n.id) })
			}
		}
	}
}

// slow has everything between two nodes take longer.
func (s *isrSim) slow(d Dice, n *isrNode) {
	other := s.nodes[d.IntN(len(s.nodes))]
	s.counts.Slow++
	late := d.Between(10*time.Millisecond, 400*time.Millisecond)
	s.w.Trace("%d -> %d takes %v more", n.id, other.id, late)
	for _, net := range s.networks() {
		net.Slow(n.id, other.id, late)
	}
}

// resignController has the quorum's leader give up, with whatever its controller has in flight.
func (s *isrSim) resignController(d Dice) {
	if l := s.q.leading(d); l != nil {
		s.w.Trace("controller %d gives up", l.id)
		l.do("resign", func(now ident.Instant) error { return l.q.Resign(now, l.leads) })
	}
}

// retention drops old segments of one log.
func (s *isrSim) retention(d Dice, n *isrNode) {
	p := s.parts[d.IntN(len(s.parts))]
	r := n.replica(p)
	if r == nil || !s.deletable(p) {
		return
	}
	segments, _, err := r.part.Maintenance().DeleteOldSegments(n.now(), 1, log.Limits{Ms: -1, Bytes: 1024})
	p.check.decide(r.part.Log().StartOffset())
	if err != nil { // The disk may hold a decision that the log in memory has not applied.
		p.check.decide(r.part.HighWatermark())
	}
	if err == nil && segments > 0 {
		s.counts.Retentions++
		s.w.Trace("node %d drops %d segments of partition %d, its log starts at %d", n.id, segments, p.index, r.part.Log().StartOffset())
	}
	r.settle()
}

// breakDisk has all writes to a data disk fail until the process has ended. Nobody knows then what the disk holds.
func (s *isrSim) breakDisk(n *isrNode) {
	if n.up && n.following && (s.plan.disk != MachineLoss || s.mayForget(n)) {
		s.forgets(n)
		s.counts.DiskErrors++
		s.w.Trace("disk of node %d breaks", n.id)
		n.broken = true
	}
}

// lose has a machine lose what was not flushed, or its disks.
func (s *isrSim) lose(d Dice, n *isrNode) {
	wipe := d.Chance(300) && !slices.ContainsFunc(s.parts, func(p *isrPartition) bool { return len(p.rots) > 0 })
	switch {
	case s.plan.disk != MachineLoss && !wipe:
	case s.plan.disk == MachineLoss && s.image.ELR() && s.mayFail():
		// What is committed is on as many machines as the min ISR says, which is two, and the controller knows who has it:
		// one of them may forget at any time, also while others are down.
		if n.up && s.mayForget(n) && (!wipe || s.q.canLose(n.meta)) {
			s.counts.LossesAmid++
			s.forget(d, n, wipe)
		}
	case d.Chance(500):
		s.planLoss(d, n, wipe)
	}
}

// mayForget says whether no other replica of the node's partitions has forgotten something that it has not got again.
func (s *isrSim) mayForget(n *isrNode) bool {
	for _, p := range s.parts {
		state := s.partition(p)
		for id := range p.forgot {
			other := s.nodes[id-1]
			if b, ok := s.image.Broker(id); ok && b.Incarnation == other.incarnation && b.Incarnation != p.forgot[id] && slices.Contains(state.ISR, id) {
				delete(p.forgot, id) // it has joined again
			}
		}
		if !slices.Contains(state.Replicas, n.id) && !n.hasDirectory(p) {
			continue
		}
		if s.image.ELR() && !p.tracked {
			return false
		}
		if slices.ContainsFunc(p.rots, func(rot *isrRot) bool { return rot.node != n }) {
			return false // a damaged copy is one less, too
		}
		for _, id := range state.Replicas {
			if _, lacks := p.forgot[id]; lacks && id != n.id {
				return false
			}
		}
	}
	return true
}

func (s *isrSim) forgets(n *isrNode) {
	for _, p := range s.parts {
		p.forgot[n.id] = n.incarnation
	}
}

// forget takes what was not flushed, or everything.
func (s *isrSim) forget(d Dice, n *isrNode, wipe bool) {
	s.forgets(n)
	if wipe {
		s.counts.Wipes++
		n.wipe()
	} else {
		s.counts.Losses++
		n.loseMachine(d.IntN(100))
	}
	n.restartAfter(d.Between(10*time.Millisecond, 2*isrSession))
	if n.lastFetch != nil && d.Chance(500) {
		s.w.Trace("fetches of node %d will come late", n.id)
		s.repeat(d, n.lastFetch, 4)
	}
}

// planLoss is a loss only after all else was well for longer than a session and a lag time, and nothing else happens
// before that machine is out of the ISRs or back in them: one loss at a time, with the others in sync, is what there is
// to survive without eligible leader replicas. The last member of an ISR must not be the one that forgets.
func (s *isrSim) planLoss(d Dice, n *isrNode, wipe bool) {
	s.w.Trace("calm, before node %d loses something", n.id)
	s.calmUntil = s.w.Now().Add(isrSession + isrLagTime + 100*time.Millisecond)
	for _, net := range s.networks() {
		net.Heal()
	}
	for _, other := range s.nodes {
		other.meta.rightClock()
		if other.paused {
			other.resume()
		}
	}
	s.w.At(s.calmUntil, func() {
		if s.faults && s.violation() == "" && s.allWell() && !s.alone(n) && (!wipe || s.q.canLose(n.meta)) {
			s.lost, s.lostLife = n, n.incarnation
			s.forget(d, n, wipe)
		}
	})
}

// alone says whether the node holds the only replica of a partition.
func (s *isrSim) alone(n *isrNode) bool {
	return slices.ContainsFunc(s.parts, func(p *isrPartition) bool { return slices.Equal(s.partition(p).Replicas, []ident.NodeID{n.id}) })
}

// fragile says whether the node that has lost something is still in an ISR or an ELR by the life that had it: from
// either it may be elected.
func (s *isrSim) fragile() bool {
	if b, ok := s.image.Broker(s.lost.id); !ok || b.Incarnation != s.lostLife {
		return false
	}
	for _, p := range s.parts {
		if state := s.partition(p); slices.Contains(state.ISR, s.lost.id) || slices.Contains(state.ELR, s.lost.id) {
			return true
		}
	}
	return false
}

// haunt has what a life of a node has sent arrive again and again. Sometimes the node begins another life first, and
// says nothing itself for a while once it is registered.
func (s *isrSim) haunt(d Dice, n *isrNode) {
	if !n.up || n.lastFetch == nil || n.lastHeartbeat == nil || n.brokerEpoch < 0 {
		return
	}
	s.counts.Ghosts++
	s.w.Trace("node %d will be haunted", n.id)
	heartbeat := n.lastHeartbeat
	ghost := func() {
		if l := s.q.leading(s.w.Dice); l != nil {
			s.askController(n.id, l.id, heartbeat, func(kmsg.Response) {})
		}
	}
	if d.Chance(400) {
		s.repeat(d, n.lastFetch, 5)
		s.repeat(d, ghost, 10)
		return
	}
	life := n.life
	n.kill()
	n.restartAfter(d.Between(10*time.Millisecond, time.Second))
	var wait func()
	wait = func() {
		switch {
		case !s.faults || s.violation() != "":
		case n.life == life || !n.following || n.brokerEpoch < 0 || !s.mayFail():
			s.w.After(100*time.Millisecond, wait)
		default:
			s.repeat(d, n.lastFetch, 5)
			s.repeat(d, ghost, 15)
			n.pause()
			n.resumeAfter(d.Between(2*isrSession, 3*isrSession))
		}
	}
	wait()
}

// repeat delivers something several times within the next seconds.
func (s *isrSim) repeat(d Dice, deliver func(), times int) {
	for i := range times {
		s.w.After(time.Duration(i)*isrSession/5+d.Between(0, isrSession/5), func() {
			if s.faults && s.violation() == "" {
				deliver()
			}
		})
	}
}
