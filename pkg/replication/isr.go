package replication

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// isrTracker follows the progress of the followers during one leader epoch. It decides which of them should join or
// leave the ISR, and which of them the high watermark waits for.
type isrTracker struct {
	cfg       *Config
	cluster   Cluster
	log       *replicaLog
	partition *partitionState

	// followers has an entry for each other replica that is assigned or in the ISR, in the order of the assignment.
	followers []progress
	proposer  proposer

	// epochStart is the log end at the start of this leader epoch. Earlier leaders committed nothing beyond it.
	epochStart ident.Offset
	// startFloor is at least every log start that this or an earlier leader has acknowledged to DeleteRecords.
	startFloor ident.Offset
}

func newISRTracker(now ident.Instant, cfg *Config, cluster Cluster, log *replicaLog, partition *partitionState) isrTracker {
	t := isrTracker{
		cfg: cfg, cluster: cluster, log: log, partition: partition,
		proposer:   newProposer(cfg, partition),
		epochStart: log.EndOffset(),
		startFloor: log.StartOffset(),
	}
	t.syncFollowers(now)
	for i := range t.followers {
		if p := &t.followers[i]; partition.inISR(p.id) {
			p.assumeCaughtUp(now)
		}
	}
	return t
}

// syncFollowers starts to track new replicas, and forgets removed ones. It also tracks ISR members outside the
// assignment, which old metadata can contain (KAFKA-9672), so that they leave the ISR when they lag.
func (t *isrTracker) syncFollowers(now ident.Instant) {
	ids := slices.Concat(t.partition.Replicas, t.partition.ISR)
	followers := make([]progress, 0, len(t.partition.Replicas))
	for i, id := range ids {
		if id == t.cfg.Self || slices.Contains(ids[:i], id) {
			continue
		}
		if known := t.follower(id); known != nil {
			followers = append(followers, *known)
		} else {
			followers = append(followers, newProgress(now, id, t.epochStart))
		}
	}
	t.followers = followers
}

// follower returns the progress of a follower, or nil if it is not tracked.
func (t *isrTracker) follower(id ident.NodeID) *progress {
	for i := range t.followers {
		if p := &t.followers[i]; p.id == id {
			return p
		}
	}
	return nil
}

// replicatedEnd returns the offset below which the leader and every follower that it waits for have all records.
//
// Invariant MaximalISR: any replica in the maximal ISR may be electable, so a record is committed only when all
// of them have it. The leader also waits for a follower that is about to join. Otherwise a busy partition's high
// watermark could stay ahead of that follower forever.
func (t *isrTracker) replicatedEnd(now ident.Instant) ident.Offset {
	end := t.log.ackedEnd()
	for i := range t.followers {
		p := &t.followers[i]
		if t.proposer.inMaximalISR(p.id) || t.caughtUp(now, p) && t.eligible(p) {
			end = min(end, p.logEnd)
		}
	}
	return end
}

// maybeExpand proposes to add every follower that may join the ISR.
func (t *isrTracker) maybeExpand(now ident.Instant, out *Effects) {
	if !t.proposer.ready(now) {
		return
	}
	isr := slices.Clip(t.partition.ISR)
	var facts []Fact
	for i := range t.followers {
		if p := &t.followers[i]; !t.partition.inISR(p.id) && t.mayJoin(now, p) {
			isr = append(isr, p.id)
			facts = append(facts, t.fact(now, ISRExpanded, CaughtUp, p))
		}
	}
	if len(facts) > 0 {
		t.propose(now, isr, facts, out)
	}
}

// mayJoin reports whether a follower meets every condition for joining the ISR.
func (t *isrTracker) mayJoin(now ident.Instant, p *progress) bool {
	// Invariant AssignedOnly.
	assigned := t.partition.assigned(p.id)
	// Invariant CompleteJoin: a new leader's high watermark lags, so records up to the start of its epoch may be
	// committed too (KAFKA-7128).
	complete := p.logEnd >= t.log.highWatermark && p.logEnd >= t.epochStart
	// Invariant DurableDeletion: as leader, it would serve whatever it has not deleted.
	hasDeleted := p.logStart >= t.startFloor || p.logStart == ident.UnknownOffset

	return assigned && complete && hasDeleted && t.caughtUp(now, p) && t.eligible(p)
}

// eligible reports whether the metadata allows a follower in the ISR. Its broker must be unfenced and not shutting down
// (KIP-841), and its replica not marked as lost (KIP-858).
func (t *isrTracker) eligible(p *progress) bool {
	broker, registered := t.cluster.Broker(p.id)
	if !registered || broker.Fenced || broker.ShuttingDown || t.partition.markedLost(p.id) {
		return false
	}
	// Invariant CompleteJoin: progress from before a restart proves nothing about the log after it (KIP-903).
	return p.brokerEpoch == broker.Epoch
}

func (t *isrTracker) caughtUp(now ident.Instant, p *progress) bool {
	return p.caughtUp(now, t.log.EndOffset(), t.cfg.LagTimeMax)
}

// maybeShrink proposes to remove every follower that was not caught up at asOf.
func (t *isrTracker) maybeShrink(now, asOf ident.Instant, out *Effects) {
	if t.proposer.pending != nil {
		return
	}
	isr := make([]ident.NodeID, 0, len(t.partition.ISR))
	var facts []Fact
	for _, id := range t.partition.ISR {
		if p := t.follower(id); p != nil && !t.caughtUp(asOf, p) {
			facts = append(facts, t.fact(now, ISRShrunk, LagTimeExceeded, p))
		} else {
			isr = append(isr, id)
		}
	}
	if len(facts) > 0 {
		t.propose(now, isr, facts, out)
	}
}

// maybeFinishRecovery reports to the controller that an uncleanly elected leader has recovered. Until then, no follower
// can join the ISR (KIP-704). Kafka reports it with the next ISR change, which never comes for a single replica, so this
// leader proposes the unchanged ISR.
func (t *isrTracker) maybeFinishRecovery(now ident.Instant, out *Effects) {
	if t.partition.Recovering && t.proposer.ready(now) {
		t.propose(now, slices.Clone(t.partition.ISR), nil, out)
	}
}

// maybeExpandForSessions is maybeExpand for followers that wait in a fetch session. They send no Fetch event, which
// would otherwise trigger the expansion after a proposal is resolved or a backoff ends.
func (t *isrTracker) maybeExpandForSessions(now ident.Instant, out *Effects) {
	if !t.proposer.ready(now) {
		return
	}
	t.proposer.endBackoff()
	if t.anyOutOfSync(func(p *progress) bool { return p.sessionActive(now, t.cfg.LagTimeMax) }) {
		t.maybeExpand(now, out)
	}
}

func (t *isrTracker) anyOutOfSync(matches func(*progress) bool) bool {
	for i := range t.followers {
		if p := &t.followers[i]; matches(p) && !t.partition.inISR(p.id) {
			return true
		}
	}
	return false
}

// nextDeadline returns when a proposal is due that no event would trigger.
func (t *isrTracker) nextDeadline() ident.Instant {
	switch {
	case t.proposer.pending != nil:
		return t.proposer.pending.retryAt
	case t.partition.Recovering, t.proposer.backingOff() && t.anyOutOfSync((*progress).waitsInSession):
		return t.proposer.backoffUntil
	}
	return ident.Never
}

// propose sends an ISR to the controller. The facts are emitted if the controller commits it.
//
// Invariant CompleteJoin: each follower is named with the broker epoch of its fetches, so the controller rejects one
// that has restarted since (KIP-903).
func (t *isrTracker) propose(now ident.Instant, isr []ident.NodeID, facts []Fact, out *Effects) {
	members := make([]Member, len(isr))
	for i, id := range isr {
		members[i] = Member{ID: id, BrokerEpoch: t.brokerEpoch(id)}
	}
	t.proposer.propose(now, members, facts, out)
}

func (t *isrTracker) brokerEpoch(id ident.NodeID) int64 {
	if p := t.follower(id); p != nil {
		return p.brokerEpoch
	}
	if broker, registered := t.cluster.Broker(id); registered && id == t.cfg.Self {
		return broker.Epoch
	}
	return unknownBrokerEpoch
}

// electable reports whether a replica can win a clean election. The known ELR can be stale after the response to an
// expansion, but the real one is empty at min ISR.
func (t *isrTracker) electable(id ident.NodeID) bool {
	return t.proposer.inMaximalISR(id) || t.partition.underMinISR() && t.partition.inELR(id)
}

// allElectable reports whether every follower that can win a clean election matches.
func (t *isrTracker) allElectable(matches func(*progress) bool) bool {
	for i := range t.followers {
		if p := &t.followers[i]; t.electable(p.id) && !matches(p) {
			return false
		}
	}
	return true
}

func (t *isrTracker) fact(now ident.Instant, kind FactKind, reason Reason, p *progress) Fact {
	lagOffsets, lagTime := p.lag(now, t.log.EndOffset())
	return Fact{
		Kind: kind, Replica: p.id, Reason: reason, LeaderEpoch: t.partition.LeaderEpoch,
		LagOffsets: lagOffsets, LagTime: lagTime, From: ident.UnknownOffset, To: ident.UnknownOffset,
	}
}

// lagCheck schedules the check for lagging followers, every half LagTimeMax.
type lagCheck struct {
	interval time.Duration
	next     ident.Instant
	late     bool // the last check was more than one interval late
}

func newLagCheck(now ident.Instant, lagTimeMax time.Duration) lagCheck {
	return lagCheck{interval: lagTimeMax / 2, next: now.Add(lagTimeMax / 2)}
}

// due reports whether to check the followers now, and at which time to measure their lag.
//
// A late check means that the leader stalled and could not serve fetches, so it is skipped. Consecutive late checks are
// not, or a dead follower would stay in the ISR forever. They measure the lag at the time when they were due.
func (c *lagCheck) due(now ident.Instant) (asOf ident.Instant, due bool) {
	if now < c.next {
		return now, false
	}
	scheduled, wasLate := c.next, c.late
	c.next = now.Add(c.interval)
	c.late = now.Sub(scheduled) > c.interval
	if c.late {
		return scheduled, wasLate
	}
	return now, true
}
