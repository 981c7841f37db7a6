package replication

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Mutant names a rule that a Replica breaks on purpose. The simulator's own tests set one to see that it is caught;
// its zero value, the only one outside tests, breaks none.
type Mutant uint8

// Mutants, each the bug of some system.
const (
	NoMutant                      Mutant = iota
	MinimalISR                           // high watermark over the committed ISR without what a pending proposal adds
	TruncateToHighWatermark              // a new follower cuts its log at the high watermark and compares no epochs
	StaleBrokerEpochAccepted             // broker epochs of fetches and proposals are not looked at
	ExpandOnHighWatermark                // joining asks only for the high watermark (KAFKA-7128)
	UnclearAnswerIsRefusal               // any error of an AlterPartition counts as "not applied"
	AckOnAppend                          // acks=all is answered when the leader has appended (redpanda#6018)
	StaleResponseUsed                    // a fetch response of another epoch or position is used
	DivergenceIgnored                    // DivergingEpoch is not followed
	QuarantineInISR                      // damaged records have the log cut while the replica is in the ISR
	RejoinDamaged                        // a replica says that it is whole though its records are damaged
	LatestBeforeEpochStart               // ListOffsets answers before the high watermark has reached the epoch's start
	AckBeforeFlush                       // flush: Always, but the leader counts what it has only appended
	FetchBeforeFlush                     // flush: Always, but a follower fetches on from what it has only appended
	FlushSwitchIgnored                   // flush: Always switched on has no effect
	RefusalSettlesEarlierAttempts        // a refused retry settles a proposal of which an earlier attempt may still be taken
	ShrinkByAnswer                       // a smaller ISR counts when the controller answers, before metadata has come
	HighWatermarkUnderMinISR             // the high watermark moves while the ISR is below the effective min ISR
	AckOnMinimalISR                      // acks=all is answered when the ISR without what a pending shrink drops has the records
	DivergingRecordsUsed                 // what a leader sends behind a divergence is appended without truncation
	FollowerServesAll                    // consumers read at a follower what it has, not what is committed
)

// mutated breaks the rule that Config.Mutant names from outside the logic: it falsifies the Replica's input, or takes
// an action that the Replica withheld. ExpandOnHighWatermark and LatestBeforeEpochStart are conditions in their rules.
// These switches are public API; write a new mutant as an overlay in test/sim.
type mutated struct{ *Replica }

func (m mutated) install() {
	switch m.cfg.Mutant {
	case AckBeforeFlush, FetchBeforeFlush, TruncateToHighWatermark:
		m.log = mutatedLog{m.log, m.Replica}
	case StaleBrokerEpochAccepted:
		m.cluster = epochlessCluster{m.cluster}
	}
}

// step replaces Replica.Step.
func (m mutated) step(now ident.Instant, ev Event, out *Effects) {
	m.mishandle(now, ev, out)
	m.timers(now, out)
	if m.role == Leader {
		m.commitEarly(now, out)
	}
	m.misrepair(out)
}

func (m mutated) mishandle(now ident.Instant, event Event, out *Effects) {
	switch ev := event.(type) {
	case MetadataChanged:
		role, epoch := m.role, m.meta.LeaderEpoch
		m.handle(now, ev, out)
		newFollower := m.role == Follower && (role != Follower || epoch != m.meta.LeaderEpoch)
		if m.cfg.Mutant == TruncateToHighWatermark && newFollower {
			m.truncate(Truncation{To: m.hw}, out)
		}
	case FlushPolicyChanged:
		m.onFlushPolicy(now, ev, out)
	case Fetch:
		m.onFetch(now, ev, out)
	case ParkFetch:
		if m.cfg.Mutant == StaleBrokerEpochAccepted {
			ev.Fetch.BrokerEpoch = -1
		}
		m.handle(now, ev, out)
	case FetchResponse:
		m.onFetchResponse(now, ev, out)
	case AlterPartitionDone:
		m.onAlterPartitionDone(now, ev, out)
	default:
		m.handle(now, ev, out)
	}
}

func (m mutated) onFlushPolicy(now ident.Instant, ev FlushPolicyChanged, out *Effects) {
	if m.cfg.Mutant == FlushSwitchIgnored {
		return
	}
	// mutatedLog hides the unflushed records, which must still be flushed.
	if log, ok := m.log.(mutatedLog); ok && log.hidesUnflushed() && ev.Always && !m.cfg.FlushAlways {
		out.Flush = out.Flush || log.LogView.FlushedOffset() != log.EndOffset()
	}
	m.handle(now, ev, out)
}

func (m mutated) onFetch(now ident.Instant, f Fetch, out *Effects) {
	switch m.cfg.Mutant {
	case StaleBrokerEpochAccepted:
		f.BrokerEpoch = -1
	case DivergingRecordsUsed:
		_, _, known := m.log.EpochEndOffset(f.LastFetchedEpoch)
		if known && f.LastFetchedEpoch != ident.UnknownEpoch && f.Offset <= m.log.EndOffset() {
			f.LastFetchedEpoch = m.log.LatestEpoch()
		}
	}
	m.handle(now, f, out)
	a := &out.Answers[len(out.Answers)-1]
	if m.cfg.Mutant == FollowerServesAll && a.AtFollower && a.Code == None && a.Diverging == NoEpochEnd && !a.Redirect {
		a.Below = m.log.EndOffset()
	}
}

func (m mutated) onFetchResponse(now ident.Instant, ev FetchResponse, out *Effects) {
	switch {
	case m.cfg.Mutant == StaleResponseUsed && m.role == Follower && m.fetcher.state == fetching:
		m.fetchResponse(now, ev, out)
	case m.cfg.Mutant == DivergenceIgnored && m.awaits(&ev) && ev.Code == None && ev.Diverging != NoEpochEnd:
		m.fetcher.leaderLog = ev.LeaderLog
	default:
		m.handle(now, ev, out)
	}
}

func (m mutated) onAlterPartitionDone(now ident.Instant, ev AlterPartitionDone, out *Effects) {
	p := m.leader.pending
	if p == nil || ev.LeaderEpoch != p.proposal.LeaderEpoch || ev.PartitionEpoch != p.proposal.PartitionEpoch {
		return
	}
	rejected := ev.Code == IneligibleReplica || ev.Code == OperationNotAttempted
	if m.cfg.Mutant == RefusalSettlesEarlierAttempts && rejected {
		p.unsure = false
	}
	m.handle(now, ev, out)
	switch m.cfg.Mutant {
	case UnclearAnswerIsRefusal:
		if ev.Code != None && !rejected {
			m.settle(now, out)
		}
	case ShrinkByAnswer:
		awaitsMetadata := ev.Code == None && m.leader.pending == p && p.retryAt == ident.Never
		if awaitsMetadata && ev.NowLeaderEpoch == m.meta.LeaderEpoch && ev.NowPartitionEpoch >= m.meta.PartitionEpoch {
			m.commitISR(now, ev, p, out)
		}
	}
}

// commitEarly commits or acknowledges records that the leader still waits for.
func (m mutated) commitEarly(now ident.Instant, out *Effects) {
	hw := m.hw
	switch m.cfg.Mutant {
	case HighWatermarkUnderMinISR:
		if m.UnderMinISR() {
			hw = m.replicatedEnd(now)
		}
	case MinimalISR:
		if m.leader.pending != nil && !m.UnderMinISR() {
			view := *m.Replica
			view.meta.ISR, view.leader.pending = m.minimalISR(), nil
			hw = view.replicatedEnd(now)
		}
	case AckOnAppend:
		m.acknowledge(m.acked(), out)
	case AckOnMinimalISR:
		end := m.acked()
		for _, id := range m.minimalISR() {
			if f := m.follower(id); f != nil {
				end = min(end, f.end)
			}
		}
		m.acknowledge(end, out)
	}
	if hw > m.hw {
		m.raiseHighWatermark(now, hw, out)
	}
}

// acknowledge completes produces as if the high watermark were at end.
func (m mutated) acknowledge(end ident.Offset, out *Effects) {
	hw := m.hw
	m.hw = end
	m.completeProduces(out)
	m.hw = hw
}

// minimalISR is the committed ISR without the members that a pending proposal drops.
func (m mutated) minimalISR() []ident.NodeID {
	return slices.DeleteFunc(slices.Clone(m.meta.ISR), func(id ident.NodeID) bool {
		return m.leader.pending != nil && !slices.Contains(m.leader.pending.isr, id)
	})
}

func (m mutated) misrepair(out *Effects) {
	damage := m.damage.DamageChanged
	if m.cfg.Mutant == RejoinDamaged && !m.inISR() {
		m.damage.DamageChanged = DamageChanged{}
	}
	m.updateDirectoryWish(out)
	m.damage.DamageChanged = damage
	if m.mayQuarantine() || m.cfg.Mutant == QuarantineInISR && m.awaitsQuarantine() {
		m.quarantine(out)
	}
}

// mutatedLog reports unflushed records as flushed, or hides a follower's epochs.
type mutatedLog struct {
	LogView
	r *Replica
}

func (l mutatedLog) hidesUnflushed() bool {
	mutant, role := l.r.cfg.Mutant, l.r.role
	return mutant == AckBeforeFlush && role == Leader || mutant == FetchBeforeFlush && role == Follower
}

func (l mutatedLog) FlushedOffset() ident.Offset {
	if l.hidesUnflushed() {
		return l.EndOffset()
	}
	return l.LogView.FlushedOffset()
}

func (l mutatedLog) LatestEpoch() ident.Epoch {
	if l.r.cfg.Mutant == TruncateToHighWatermark && l.r.role == Follower {
		return ident.UnknownEpoch
	}
	return l.LogView.LatestEpoch()
}

func (l mutatedLog) LastStableOffset(highWatermark ident.Offset) ident.Offset {
	if log, ok := l.LogView.(StableLogView); ok {
		return log.LastStableOffset(highWatermark)
	}
	return highWatermark
}

// epochlessCluster reports every broker epoch as unknown.
type epochlessCluster struct{ Cluster }

func (c epochlessCluster) Broker(id ident.NodeID) (Broker, bool) {
	b, ok := c.Cluster.Broker(id)
	b.Epoch = -1
	return b, ok
}
