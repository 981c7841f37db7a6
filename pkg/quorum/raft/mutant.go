package raft

import (
	"math"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Mutant names a rule that is broken on purpose, to see that the simulator notices.
type Mutant string

// The rules that can be broken inside the core. Those about the disk (a vote or a log that is not fsynced)
// are broken by the simulator's disk instead.
const (
	// MutateCommitOldEpoch commits entries of earlier epochs by counting replicas (figure 8 of the Raft paper).
	MutateCommitOldEpoch Mutant = "commit-old-epoch"
	// MutateCountUnflushed counts the leader's own appended records before they are fsynced (KAFKA-10533).
	MutateCountUnflushed Mutant = "count-unflushed"
	// MutateFetchUnflushed acknowledges, as a follower, what is appended and not yet fsynced.
	MutateFetchUnflushed Mutant = "fetch-unflushed"
	// MutateVoteAnyLog votes for candidates whose log is behind.
	MutateVoteAnyLog Mutant = "vote-any-log"
	// MutateVoteTwice forgets for whom it voted in this epoch.
	MutateVoteTwice Mutant = "vote-twice"
	// MutateLeadAgain goes on as leader of the same epoch after a restart (KAFKA-10661).
	MutateLeadAgain Mutant = "lead-again"
	// MutateIgnoreDivergence takes a diverging answer for an empty one, and leaders don't look for divergence.
	MutateIgnoreDivergence Mutant = "ignore-divergence"
	// MutateMinorityCommit commits with half of the voters.
	MutateMinorityCommit Mutant = "minority-commit"
	// MutateSkipPreVote stands without having asked whether it would be elected (KIP-996).
	MutateSkipPreVote Mutant = "skip-pre-vote"
	// MutateNoCheckQuorum never resigns, even when nobody fetches any more (KAFKA-15489).
	MutateNoCheckQuorum Mutant = "no-check-quorum"
	// MutateInstallKeepsLog leaves the log as it was when a snapshot is installed. (It is the executor's to break.)
	MutateInstallKeepsLog Mutant = "install-keeps-log"
	// MutateCountObservers counts observers towards a majority of the voters.
	MutateCountObservers Mutant = "count-observers"
	// MutateCountRemovedLeader has a leader that is no voter any more count itself.
	MutateCountRemovedLeader Mutant = "count-removed-leader"
	// MutateHighWatermarkBack takes any high watermark that it is told for the present one.
	MutateHighWatermarkBack Mutant = "high-watermark-back"
	// MutateResignedLeads has a leader that resigned lead on in the same epoch (KAFKA-16164).
	MutateResignedLeads Mutant = "resigned-leads"
	// MutateStaleSnapshot takes an offer of a snapshot whenever it comes, and whatever the node holds already.
	MutateStaleSnapshot Mutant = "stale-snapshot"
	// MutateResumeElsewhere goes on with a download at another leader than the one that began it.
	MutateResumeElsewhere Mutant = "resume-elsewhere"
	// MutateAddUncaught makes a voter of a replica that is not caught up.
	MutateAddUncaught Mutant = "add-uncaught"
	// MutateForgetVote starts without knowing for whom it voted. (This one and the next two are the executor's.)
	MutateForgetVote Mutant = "forget-vote"
	// MutateServeRotten serves pieces of a snapshot as they are on the disk, right or not.
	MutateServeRotten Mutant = "serve-rotten"
	// MutateTrimAhead trims the log beyond its snapshots.
	MutateTrimAhead Mutant = "trim-ahead"
	// MutateTwoChanges takes a change of the voters while another is not committed yet.
	MutateTwoChanges Mutant = "two-changes"
)

// mutated breaks the rule that Config.Mutant names from outside the logic: it falsifies an event, falsifies the Node's
// state for the length of one call, or takes an action that the Node withheld. The leader's half of
// MutateIgnoreDivergence is a condition in its rule. These switches are public API; write a new mutant as an overlay in
// test/sim.
type mutated struct{ *Node }

// pretend sets a field until the returned function is called.
func pretend[T any](field *T, value T) (restore func()) {
	actual := *field
	*field = value
	return func() { *field = actual }
}

// step replaces the handling and polling of Node.Step.
func (m mutated) step(event Event) {
	switch ev := event.(type) {
	case Start:
		m.start()
		if m.cfg.Mutant == MutateLeadAgain && m.vote.Leader == m.cfg.Self.ID {
			m.startLeading([]ReplicaKey{m.cfg.Self})
		} else {
			m.resumeRole()
		}
	case Request:
		m.request(ev)
	case Response:
		m.response(ev)
	case AppendDone, FlushDone:
		m.handle(ev)
		m.miscount()
	default:
		m.handle(ev)
	}
	for m.out.Fatal == nil && m.started && m.mispoll() {
	}
}

func (m mutated) request(r Request) {
	switch msg := r.Msg.(type) {
	case *VoteRequest:
		m.reply(r.Token, m.misvote(*msg))
	case *FetchRequest:
		m.onRequest(r)
		m.miscount()
	case *AddVoterRequest:
		defer m.pretendCaughtUp(msg.Voter.Key)()
		m.voterChange(r)
	case *RemoveVoterRequest, *UpdateVoterRequest:
		m.voterChange(r)
	default:
		m.onRequest(r)
	}
}

func (m mutated) misvote(v VoteRequest) Message {
	switch last, voted := m.lastEpoch(), m.vote.Voted; {
	case m.cfg.Mutant == MutateVoteAnyLog && (last < v.Epoch || last == v.Epoch && v.PreVote):
		v.LastEpoch, v.EndOffset = last, m.log.EndOffset()
	case m.cfg.Mutant == MutateVoteTwice && v.Epoch == m.vote.Epoch && v.Candidate != voted:
		m.vote.Voted = Nobody
		defer func() {
			if m.vote.Voted == Nobody {
				m.vote.Voted = voted
			}
		}()
	}
	return m.onVote(&v)
}

func (m mutated) voterChange(r Request) {
	if m.cfg.Mutant != MutateTwoChanges || m.role != Leader {
		m.onRequest(r)
		return
	}
	defer pretend(&m.highWatermark, math.MaxInt64)()
	restore := pretend(&m.lead.change, nil)
	m.onRequest(r)
	second := m.lead.change
	restore()
	if second != nil {
		m.endChange(RequestTimedOut, "superseded by a later voter change")
		m.lead.change = second
	}
}

func (m mutated) pretendCaughtUp(k ReplicaKey) (restore func()) {
	if m.cfg.Mutant != MutateAddUncaught || m.role != Leader {
		return func() {}
	}
	return pretend(&m.lead.replicas, []replica{{key: k, everCaughtUp: true, caughtUp: m.now}})
}

func (m mutated) response(r Response) {
	if m.role == Leader {
		if c := m.lead.change; c != nil && c.probing != nil && c.correlation == r.Correlation {
			defer m.pretendCaughtUp(c.probing.Voter.Key)()
		}
	}
	if m.cfg.Mutant == MutateFetchUnflushed {
		defer pretend(&m.flushed, m.log.EndOffset())()
	}
	switch fetched, ok := r.Msg.(*FetchResponse); {
	case !ok || r.Correlation == 0:
	case m.cfg.Mutant == MutateStaleSnapshot && fetched.Snapshot != nil:
		defer pretend(&m.highWatermark, ident.UnknownOffset)()
		m.onFetchResponse(r)
		return
	case m.cfg.Mutant == MutateIgnoreDivergence && fetched.Diverging != nil:
		empty := *fetched
		empty.Diverging, empty.HighWatermark = nil, ident.UnknownOffset
		r.Msg = &empty
	}
	m.onResponse(r)
	if m.cfg.Mutant == MutateHighWatermarkBack && m.role == Follower && m.fetchedFromLeader {
		m.lowerHighWatermark(m.leaderHighWatermark)
	}
}

func (m mutated) lowerHighWatermark(to ident.Offset) {
	if to < m.highWatermark {
		m.highWatermark = to
		m.out.HighWatermark = &to
	}
}

// miscount repeats the leader's count of replicas with a mistake.
func (m mutated) miscount() {
	if m.role != Leader || len(m.Voters()) == 0 {
		return
	}
	ends, majority, floor := m.appendVoterEnds(nil), m.Voters().Majority(), m.lead.epochStart
	switch m.cfg.Mutant {
	case MutateCountUnflushed:
		restore := pretend(&m.flushed, m.log.EndOffset())
		ends = m.appendVoterEnds(nil)
		restore()
	case MutateCountRemovedLeader:
		if !m.IsVoter() {
			ends = append(ends, m.flushed)
		}
	case MutateCountObservers:
		for _, r := range m.lead.replicas {
			if !m.Voters().Has(r.key) {
				ends = append(ends, r.end)
			}
		}
	case MutateMinorityCommit:
		majority = max(majority-1, 1)
	case MutateCommitOldEpoch:
		floor = ident.UnknownOffset
	case MutateHighWatermarkBack:
	default:
		return
	}
	slices.Sort(ends)
	switch held := ends[len(ends)-majority]; {
	case held <= floor:
	case m.cfg.Mutant == MutateHighWatermarkBack:
		m.lowerHighWatermark(held)
	default:
		m.commit(held)
	}
}

func (m mutated) mispoll() bool {
	switch m.cfg.Mutant {
	case MutateSkipPreVote:
		if m.role == Prospective {
			m.becomeCandidate(m.vote.Epoch + 1)
		}
	case MutateResignedLeads:
		if m.role == Resigned && m.now >= m.electionDeadline {
			m.startLeading([]ReplicaKey{m.cfg.Self})
		}
	case MutateNoCheckQuorum:
		if m.role == Leader && m.checkQuorumDeadline() < m.now.Add(time.Hour) {
			m.cfg.CheckQuorumTimeout += m.now.Add(2 * time.Hour).Sub(m.checkQuorumDeadline())
		}
	case MutateResumeElsewhere:
		if d := m.download; d != nil {
			d.leader, d.epoch = m.vote.Leader, m.vote.Epoch
		}
	case MutateFetchUnflushed:
		defer pretend(&m.flushed, m.log.EndOffset())()
	}
	return m.poll()
}
