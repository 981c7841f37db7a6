package replication

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// pending is the one proposal in flight.
type pending struct {
	proposal Proposal
	isr      []ident.NodeID // what is proposed
	facts    []Fact         // told when it is committed
	since    ident.Instant
	retryAt  ident.Instant // Never while an answer is awaited, or metadata is
	// unsure: what became of an earlier attempt is not known. It may lie unread in a socket and be decided yet.
	unsure bool
	// withdrawn: proposal is the committed ISR by now, see withdraw. isr still counts.
	withdrawn bool
}

func (p *pending) committedFacts(partitionEpoch int32) []Fact {
	for i := range p.facts {
		p.facts[i].PartitionEpoch = partitionEpoch
	}
	return p.facts
}

// inMaximalISR: the maximal ISR is the committed one united with the proposed one. A shrink is never assumed to
// have succeeded, an expansion always is, so it contains what the controller may have committed by now.
func (r *Replica) inMaximalISR(id ident.NodeID) bool {
	p := r.leader.pending
	return slices.Contains(r.meta.ISR, id) || (p != nil && slices.Contains(p.isr, id))
}

// electable reports whether a follower can win a clean election. The ELR in meta can be stale after the controller's
// response to an expansion, but the real one is empty at min ISR.
func (r *Replica) electable(id ident.NodeID) bool {
	return r.inMaximalISR(id) || r.UnderMinISR() && slices.Contains(r.meta.ELR, id)
}

func (r *Replica) maximalISRSize() int {
	n := len(r.meta.ISR)
	if p := r.leader.pending; p != nil {
		for _, id := range p.isr {
			if !slices.Contains(r.meta.ISR, id) {
				n++
			}
		}
	}
	return n
}

// effectiveMinISR is what metadata says, which is within these bounds already. With more the partition could never
// acknowledge, with less nothing would be promised; so the core goes by neither, whatever it is told.
func (r *Replica) effectiveMinISR() int {
	return max(1, min(r.meta.MinISR, len(r.meta.Replicas)))
}

// maybeExpand proposes every assigned follower that may join now.
func (r *Replica) maybeExpand(now ident.Instant, out *Effects) {
	if r.leader.pending != nil || now < r.leader.refusedUntil {
		return
	}
	isr := r.meta.ISR[:len(r.meta.ISR):len(r.meta.ISR)]
	var facts []Fact
	for i := range r.leader.followers {
		f := &r.leader.followers[i]
		if slices.Contains(isr, f.id) || !slices.Contains(r.meta.Replicas, f.id) || !r.mayJoin(now, f) {
			continue
		}
		isr = append(isr, f.id)
		facts = append(facts, r.isrFact(now, ISRExpanded, CaughtUp, f))
	}
	if len(facts) > 0 {
		r.propose(now, isr, facts, out)
	}
}

// expandStanding is maybeExpand for followers whose fetches are parked in their sessions: nothing of them is seen when a
// proposal that was in flight is settled, or when the time after a refusal is over.
func (r *Replica) expandStanding(now ident.Instant, out *Effects) {
	if r.role != Leader || r.leader.pending != nil || now < r.leader.refusedUntil {
		return
	}
	r.leader.refusedUntil = longAgo
	if r.standingOutside(func(f *follower) bool { return f.asks(now, r.cfg.LagTimeMax) }) {
		r.maybeExpand(now, out)
	}
}

// nextExpansion is when a refused proposal may be made again for a follower that is not going to show itself.
func (r *Replica) nextExpansion() ident.Instant {
	if r.leader.pending == nil && r.leader.refusedUntil != longAgo && r.standingOutside(func(*follower) bool { return true }) {
		return r.leader.refusedUntil
	}
	return ident.Never
}

// standingOutside says whether a follower that is not in the ISR has such a parked fetch.
func (r *Replica) standingOutside(such func(*follower) bool) bool {
	for i := range r.leader.followers {
		if f := &r.leader.followers[i]; f.standing.reader != nil && !slices.Contains(r.meta.ISR, f.id) && such(f) {
			return true
		}
	}
	return false
}

// mayJoin: it keeps pace with the moving log end, it holds everything that was ever committed (below the high
// watermark, and below the start of this leader's epoch while the high watermark lags behind that: KAFKA-7128),
// it has durably deleted what was acknowledged as deleted, and metadata lets it.
func (r *Replica) mayJoin(now ident.Instant, f *follower) bool {
	keepsPace := r.caughtUp(now, f) && f.end >= r.leader.epochStart
	hasDeleted := f.logStart >= r.leader.startFloor || f.logStart == ident.UnknownOffset
	return f.end >= r.hw && hasDeleted && r.eligible(f) && (keepsPace || r.cfg.Mutant == ExpandOnHighWatermark)
}

// maybeRecovered has a leader that was elected though records may be lost say that it goes on with what it has
// (KIP-704): until then the controller lets nobody join it. It does so with the ISR as it is, not with the next change as
// Kafka's does, so that a partition with one replica does not stay marked.
func (r *Replica) maybeRecovered(now ident.Instant, out *Effects) {
	if r.role == Leader && r.meta.Recovering && r.leader.pending == nil && now >= r.leader.refusedUntil {
		r.propose(now, slices.Clone(r.meta.ISR), nil, out)
	}
}

// checkLaggards proposes, every half lag time, an ISR without the members that are behind for longer than the lag
// time. A check that is late by another half means that the leader stalled and could not serve fetches, so it is
// skipped. Consecutive late checks are not skipped, or a dead follower would stay forever: they measure lag at the
// time they were due.
func (r *Replica) checkLaggards(now ident.Instant, out *Effects) {
	if r.role != Leader || now < r.leader.nextCheck {
		return
	}
	half := r.cfg.LagTimeMax / 2
	due, wasLate := r.leader.nextCheck, r.leader.checkLate
	r.leader.nextCheck, r.leader.checkLate = now.Add(half), now.Sub(due) > half
	asOf := now
	if r.leader.checkLate {
		if !wasLate {
			return
		}
		asOf = due
	}
	// A follower outside the ISR that is no longer caught up stops holding the high watermark back.
	r.advanceHighWatermark(now, out)
	if r.leader.pending != nil {
		return
	}
	isr := make([]ident.NodeID, 0, len(r.meta.ISR))
	var facts []Fact
	for _, id := range r.meta.ISR {
		if f := r.follower(id); f != nil && !r.caughtUp(asOf, f) {
			facts = append(facts, r.isrFact(now, ISRShrunk, LagTimeExceeded, f))
		} else {
			isr = append(isr, id)
		}
	}
	if len(facts) > 0 {
		r.propose(now, isr, facts, out)
	}
}

func (r *Replica) isrFact(now ident.Instant, kind FactKind, reason Reason, f *follower) Fact {
	offsets, since := f.lag(now, r.log.EndOffset())
	return Fact{
		Kind: kind, Replica: f.id, Reason: reason, LeaderEpoch: r.meta.LeaderEpoch,
		LagOffsets: offsets, LagTime: since, From: ident.UnknownOffset, To: ident.UnknownOffset,
	}
}

// propose puts a proposal in flight. There is none before.
func (r *Replica) propose(now ident.Instant, isr []ident.NodeID, facts []Fact, out *Effects) {
	p := &pending{isr: isr, facts: facts, since: now, retryAt: ident.Never, proposal: Proposal{
		LeaderEpoch: r.meta.LeaderEpoch, PartitionEpoch: r.meta.PartitionEpoch, ISR: make([]Member, 0, len(isr)),
	}}
	for _, id := range isr {
		p.proposal.ISR = append(p.proposal.ISR, Member{ID: id, BrokerEpoch: r.memberEpoch(id)})
	}
	r.leader.pending = p
	out.Proposal = &p.proposal
}

// memberEpoch is the broker epoch that vouches for a member: its fetches', so that the controller refuses one that
// has restarted since (KIP-903). A member that has not fetched yet in this leadership is known by -1.
func (r *Replica) memberEpoch(id ident.NodeID) int64 {
	if id == r.cfg.Self {
		if b, ok := r.cluster.Broker(id); ok {
			return b.Epoch
		}
		return -1
	}
	if f := r.follower(id); f != nil {
		return f.brokerEpoch
	}
	return -1
}

// alterPartitionDone settles the proposal in flight, or not: the cases are below.
func (r *Replica) alterPartitionDone(now ident.Instant, ev AlterPartitionDone, out *Effects) {
	p := r.leader.pending
	if p == nil || ev.LeaderEpoch != p.proposal.LeaderEpoch || ev.PartitionEpoch != p.proposal.PartitionEpoch {
		return // metadata or a new leadership has settled it meanwhile
	}
	switch ev.Code {
	case None:
		p.retryAt = ident.Never
		switch {
		case ev.NowLeaderEpoch != r.meta.LeaderEpoch || ev.NowPartitionEpoch < r.meta.PartitionEpoch:
		case ev.NowPartitionEpoch == p.proposal.PartitionEpoch && p.unsure:
			// As Kafka's controller answers what changes nothing. The earlier attempt could be taken yet.
			p.retryAt = now.Add(r.cfg.ProposalRetry)
		case r.shrinks(ev.NowISR):
			// Metadata settles it.
		default:
			r.commitISR(now, ev, p, out)
		}
	case IneligibleReplica, OperationNotAttempted:
		// This attempt was surely not applied. Not tried again by itself: a later fetch or check will, and not in a hot
		// loop.
		r.leader.refusedUntil = now.Add(min(r.cfg.FetchBackoff, r.cfg.LagTimeMax/2))
		switch {
		case p.withdrawn:
			p.retryAt = now.Add(r.cfg.ProposalRetry)
		case p.unsure:
			out.Facts = append(out.Facts, r.refusedFacts(ev, p)...)
			r.withdraw(p, out)
		default:
			out.Facts = append(out.Facts, r.refusedFacts(ev, p)...)
			r.settle(now, out)
		}
	case UnknownTopicOrPartition, InvalidRequest, FencedLeaderEpoch, InvalidUpdateVersion, UnknownTopicID, NewLeaderElected:
		// The controller knows more than this leader; metadata will tell. Until then it stays pending.
		p.retryAt = ident.Never
	default:
		p.unsure, p.retryAt = true, now.Add(r.cfg.ProposalRetry)
	}
}

// withdraw is for a proposal that was refused while an earlier attempt of it may still lie unread in some socket: when
// its member is eligible again, the controller would take that attempt, though the leader has long gone on with the
// smaller ISR. So the leader proposes the committed ISR, at the same partition epoch. The controller takes only one of
// the two, since the partition epoch rises by either, and until it is known which the maximal ISR has what was proposed.
func (r *Replica) withdraw(p *pending, out *Effects) {
	p.withdrawn, p.retryAt = true, ident.Never
	p.proposal.ISR = make([]Member, 0, len(r.meta.ISR))
	for _, id := range r.meta.ISR {
		p.proposal.ISR = append(p.proposal.ISR, Member{ID: id, BrokerEpoch: -1}) // nobody joins, so nobody needs to be vouched for
	}
	out.Proposal = &p.proposal
}

// shrinks says whether a member is missing in isr. A smaller ISR is settled by metadata alone: whether who left it counts
// as eligible was decided by the min ISR that stands before the change in the metadata log. A leader that took the
// controller's answer for it could still go by an older, smaller one, commit alone, and lose it to whom it left behind.
func (r *Replica) shrinks(isr []ident.NodeID) bool {
	return slices.ContainsFunc(r.meta.ISR, func(id ident.NodeID) bool { return !slices.Contains(isr, id) })
}

func (r *Replica) commitISR(now ident.Instant, ev AlterPartitionDone, p *pending, out *Effects) {
	if ev.NowPartitionEpoch == p.proposal.PartitionEpoch+1 && sameMembers(ev.NowISR, p.isr) {
		out.Facts = append(out.Facts, p.committedFacts(ev.NowPartitionEpoch)...)
	}
	r.meta.ISR = slices.Clone(ev.NowISR)
	r.meta.PartitionEpoch = ev.NowPartitionEpoch
	r.meta.Recovering = ev.NowRecovering
	r.settle(now, out)
}

// settle ends the proposal in flight; the high watermark may move by it without any other traffic.
func (r *Replica) settle(now ident.Instant, out *Effects) {
	r.leader.pending = nil
	r.advanceHighWatermark(now, out)
	r.completeProduces(out)
}

// refusedFacts is one fact at most: of the first member that would have changed, if any would have.
func (r *Replica) refusedFacts(ev AlterPartitionDone, p *pending) []Fact {
	if len(p.facts) == 0 {
		return nil
	}
	f := p.facts[0]
	f.Kind, f.Code, f.PartitionEpoch = ISRChangeRefused, ev.Code, ev.PartitionEpoch
	return []Fact{f}
}

func (r *Replica) retryProposal(now ident.Instant, out *Effects) {
	if p := r.leader.pending; p != nil && now >= p.retryAt {
		p.retryAt = ident.Never
		out.Proposal = &p.proposal
	}
}
