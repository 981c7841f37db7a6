package replication

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// proposer sends a leader's ISR changes to the controller, and knows what the controller may have committed.
//
// A proposal is a compare-and-set: the controller commits it only if its leader epoch and partition epoch are still
// current, and then raises the partition epoch. So at most one proposal per partition epoch is committed, however often
// it is retried or delayed.
//
// Invariant OneProposal: a proposal stays pending until one of these events shows that it can no longer be committed:
//   - the controller's response commits an expansion;
//   - the controller rejects it, and no earlier attempt has an unknown outcome;
//   - the metadata log delivers a later partition epoch or leader epoch.
type proposer struct {
	cfg       *Config
	partition *partitionState

	pending *pendingProposal // nil if the committed ISR is the only possible one
	// backoffUntil delays the next expansion after a rejection, which would otherwise repeat with every fetch. It is
	// longAgo when there is no backoff.
	backoffUntil ident.Instant
}

// pendingProposal is a proposal that the controller may have committed, or may still commit.
type pendingProposal struct {
	request Proposal
	isr     []ident.NodeID // the proposed ISR; it remains part of the maximal ISR after a withdrawal
	facts   []Fact         // emitted when the controller commits isr
	since   ident.Instant
	retryAt ident.Instant // ident.Never while the leader waits for a response or for metadata

	// outcomeUnknown is set once an attempt has ended without a definite result, such as a timeout. That attempt may
	// still be in transit, so the controller may yet commit it.
	outcomeUnknown bool
	// withdrawn is set once request has been replaced with the committed ISR.
	withdrawn bool
}

func newProposer(cfg *Config, partition *partitionState) proposer {
	return proposer{cfg: cfg, partition: partition, backoffUntil: longAgo}
}

// inMaximalISR reports whether a replica is in the committed ISR or the proposed one.
//
// Invariant MaximalISR: the union assumes that an expansion has succeeded and a shrink has failed, so it contains the
// controller's ISR in either case.
func (p *proposer) inMaximalISR(id ident.NodeID) bool {
	return p.partition.inISR(id) || p.pending != nil && slices.Contains(p.pending.isr, id)
}

// appendJoining appends the replicas that the pending proposal adds to the ISR.
func (p *proposer) appendJoining(ids []ident.NodeID) []ident.NodeID {
	if p.pending == nil {
		return ids
	}
	for _, id := range p.pending.isr {
		if !p.partition.inISR(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

func (p *proposer) maximalISRSize() int {
	size := len(p.partition.ISR)
	if p.pending == nil {
		return size
	}
	for _, id := range p.pending.isr {
		if !p.partition.inISR(id) {
			size++
		}
	}
	return size
}

// ready reports whether neither a pending proposal nor a backoff prevents an expansion.
func (p *proposer) ready(now ident.Instant) bool { return p.pending == nil && now >= p.backoffUntil }

func (p *proposer) backingOff() bool { return p.backoffUntil != longAgo }

func (p *proposer) endBackoff() { p.backoffUntil = longAgo }

// propose sends a new proposal. None may be pending.
//
// Invariant AssignedOnly: the request carries the epochs of the state on which the leader based it. If a reassignment
// has removed a member since, both epochs are stale and the controller rejects the request.
func (p *proposer) propose(now ident.Instant, members []Member, facts []Fact, out *Effects) {
	isr := make([]ident.NodeID, len(members))
	for i, member := range members {
		isr[i] = member.ID
	}
	p.pending = &pendingProposal{
		request: Proposal{LeaderEpoch: p.partition.LeaderEpoch, PartitionEpoch: p.partition.PartitionEpoch, ISR: members},
		isr:     isr, facts: facts, since: now,
	}
	p.pending.send(out)
}

// retry resends the pending proposal, unchanged, if that is due.
func (p *proposer) retry(now ident.Instant, out *Effects) {
	if p.pending != nil && now >= p.pending.retryAt {
		p.pending.send(out)
	}
}

// handleResponse applies the result of one attempt, and reports whether it resolved the pending proposal.
func (p *proposer) handleResponse(now ident.Instant, ev AlterPartitionDone, out *Effects) (resolved bool) {
	if p.pending == nil || !p.pending.matches(ev) {
		return false // metadata or a new leader epoch has already resolved that proposal
	}
	switch ev.Code {
	case None:
		p.accepted(now, ev, out)
	case IneligibleReplica, OperationNotAttempted:
		p.rejected(now, ev.Code, out)
	case FencedLeaderEpoch, InvalidUpdateVersion, NewLeaderElected, InvalidRequest, UnknownTopicOrPartition, UnknownTopicID:
		// The controller has a later state, which an earlier attempt may have caused. Wait for the metadata log.
		p.pending.retryAt = ident.Never
	default:
		p.pending.outcomeUnknown = true
		p.pending.retryAt = now.Add(p.cfg.ProposalRetry)
	}
	return p.pending == nil
}

// accepted handles a response without an error.
func (p *proposer) accepted(now ident.Instant, ev AlterPartitionDone, out *Effects) {
	p.pending.retryAt = ident.Never
	switch {
	case ev.NowLeaderEpoch != p.partition.LeaderEpoch || ev.NowPartitionEpoch < p.partition.PartitionEpoch:
		// The response is not the next state of this leader epoch: the expansion may have completed a reassignment.
		// Wait for the metadata log.
	case ev.NowPartitionEpoch == p.pending.request.PartitionEpoch && p.pending.outcomeUnknown:
		// Kafka's controller keeps the partition epoch if nothing changes, so the earlier attempt is still valid.
		p.pending.retryAt = now.Add(p.cfg.ProposalRetry)
	case p.partition.shrinksTo(ev.NowISR):
		// Invariant MinISR: wait for the metadata log, which orders the shrink with changes of min ISR. The controller
		// may have put the removed replica in the ELR under a higher min ISR than this leader knows. With the old value,
		// the leader would commit records that this electable replica lacks.
	default:
		p.pending.emitIfCommitted(ev.NowPartitionEpoch, ev.NowISR, out)
		p.partition.applyResponse(ev)
		p.pending = nil
	}
}

// rejected handles a response that proves that this attempt was not committed. It proves nothing about earlier ones.
func (p *proposer) rejected(now ident.Instant, code Code, out *Effects) {
	p.backoffUntil = now.Add(min(p.cfg.FetchBackoff, p.cfg.LagTimeMax/2))
	if p.pending.withdrawn {
		p.pending.retryAt = now.Add(p.cfg.ProposalRetry)
		return
	}
	p.pending.emitRejected(code, out)
	if p.pending.outcomeUnknown {
		p.withdraw(out)
		return
	}
	p.pending = nil
}

// withdraw invalidates the earlier attempts of a rejected proposal.
//
// Suppose that an attempt to add a follower timed out, and its retry was rejected because the follower was fenced. If
// the follower is unfenced when the first attempt finally arrives, the controller commits it. A leader that had dropped
// the proposal would by then have committed records that this ISR member lacks.
//
// So the leader proposes the committed ISR at the same partition epoch. The controller commits only one of the 2
// proposals, and the maximal ISR covers both until the leader learns which.
func (p *proposer) withdraw(out *Effects) {
	members := make([]Member, len(p.partition.ISR))
	for i, id := range p.partition.ISR {
		members[i] = Member{ID: id, BrokerEpoch: unknownBrokerEpoch} // no replica joins, so no epoch needs a check
	}
	p.pending.request.ISR = members
	p.pending.withdrawn = true
	p.pending.send(out)
}

// resolveByMetadata ends the pending proposal after the metadata log has delivered a later partition epoch. Either that
// state includes the proposal, or the controller will reject every attempt.
func (p *proposer) resolveByMetadata(out *Effects) {
	if p.pending != nil {
		p.pending.emitIfCommitted(p.partition.PartitionEpoch, p.partition.ISR, out)
	}
	p.pending = nil
	p.endBackoff()
}

func (p *pendingProposal) send(out *Effects) {
	p.retryAt = ident.Never
	out.Proposal = &p.request
}

func (p *pendingProposal) matches(ev AlterPartitionDone) bool {
	return ev.LeaderEpoch == p.request.LeaderEpoch && ev.PartitionEpoch == p.request.PartitionEpoch
}

// emitIfCommitted emits the proposal's facts if a committed state is its direct result.
func (p *pendingProposal) emitIfCommitted(partitionEpoch int32, isr []ident.NodeID, out *Effects) {
	if partitionEpoch != p.request.PartitionEpoch+1 || len(isr) != len(p.isr) || !containsAll(p.isr, isr) {
		return
	}
	for _, fact := range p.facts {
		fact.PartitionEpoch = partitionEpoch
		out.Facts = append(out.Facts, fact)
	}
}

// emitRejected emits one fact, about the first replica that would have joined or left, if there is one.
func (p *pendingProposal) emitRejected(code Code, out *Effects) {
	if len(p.facts) == 0 {
		return
	}
	fact := p.facts[0]
	fact.Kind = ISRChangeRefused
	fact.Code = code
	fact.PartitionEpoch = p.request.PartitionEpoch
	out.Facts = append(out.Facts, fact)
}
