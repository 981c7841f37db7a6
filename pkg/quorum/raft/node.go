package raft

import (
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Node is one member of the quorum, a voter or an observer. It routes each event to the part that handles it, and makes
// the transitions between roles. It is not safe for concurrent use.
type Node struct {
	*localReplica
	fetcher   *fetcher
	installer *snapshotInstaller

	// Only the state of the current role is set. Unattached has none.
	election *election // Prospective or Candidate
	leader   *leader
	follower *follower
	resigned *resigned

	// started is false until the Start event. Before it, the role is not restored and no timer runs.
	started bool
	// reported is the last value of Effects.Leadership.
	reported Leadership
}

// New creates a node from its durable state: the log, all of which counts as flushed, the vote, and the log's voter sets
// in offset order. The set of the bootstrap checkpoint, or an observer's configured set, comes first, at
// BootstrapOffset. The first event must be Start.
func New(cfg Config, log LogView, vote VoteState, voters []VotersAt) (*Node, error) {
	cfg.setDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	local := &localReplica{
		cfg:    &cfg,
		state:  quorumState{role: Unattached, VoteState: vote},
		log:    newReplicatedLog(log),
		voters: slices.Clone(voters),
		timers: newTimers(&cfg),
	}
	installer := &snapshotInstaller{localReplica: local}
	return &Node{
		localReplica: local,
		fetcher:      newFetcher(local, installer),
		installer:    installer,
		reported:     Leadership{Leader: ident.NoNode},
	}, nil
}

// Step handles an event and any timers that are due at now, and adds the resulting work to out. An instant before that
// of the previous Step counts as equal to it.
func (n *Node) Step(now ident.Instant, ev Event, out *Effects) {
	n.out.Effects = out
	n.timers.advance(now)
	highWatermark := n.log.highWatermark

	n.handle(ev)
	for out.Fatal == nil && n.started && n.poll() {
	}

	out.FlushWanted = n.log.hasUnflushed()
	if n.log.highWatermark != highWatermark {
		raised := n.log.highWatermark
		out.HighWatermark = &raised
	}
	n.reportLeadership()
	n.out.Effects = nil
}

func (n *Node) handle(ev Event) {
	switch ev := ev.(type) {
	case Start:
		n.start()
	case Tick: // poll does the work.
	case Request:
		n.handleRequest(ev)
	case Response:
		n.handleResponse(ev)
	case FetchReceiving:
		n.fetcher.extendTimeout(ev.Correlation)
	case Unreachable:
		if n.follower != nil && ev.Node == n.state.Leader {
			n.follower.leaderUnreachable()
		}
	case Resign:
		if n.leader != nil && ev.Epoch == n.state.Epoch {
			n.resign()
		}

	// The remaining events report the results of writes.
	case AppendDone:
		n.handleAppendDone(ev)
	case AppendRejected:
		n.log.appending = false
		n.fetcher.fail(ev.Err)
	case TruncateDone:
		n.log.truncated(ev.To)
		n.setVoters(n.voters.truncate(ev.To))
	case FlushDone:
		n.log.flushedTo(ev.End)
		if n.leader != nil {
			n.leader.advanceHighWatermark()
		}
	case ChunkStored:
		n.installer.chunkStored(ev)
	case SnapshotRejected:
		n.installer.rejected(ev)
		n.fetcher.failAtLeader(ev.Err)
	case SnapshotInstalled:
		n.handleSnapshotInstalled(ev)
	}
}

// poll does the work that is due. It returns true after a transition, because the new role may have work too.
func (n *Node) poll() (again bool) {
	n.installer.poll()
	switch n.state.role {
	case Unattached:
		if n.isVoter() && n.timers.electionExpired() {
			n.becomeProspective()
			return true
		}
		n.fetcher.poll() // Any response names the leader, if the responder knows it.
	case Follower:
		if n.isVoter() && n.timers.fetchExpired() {
			n.becomeProspective()
			return true
		}
		n.follower.poll()
	case Prospective:
		if n.timers.electionExpired() {
			n.abandonPreVote()
			return true
		}
		n.election.requests.poll()
	case Candidate:
		if n.timers.electionExpired() {
			n.becomeProspective()
			return true
		}
		n.election.requests.poll()
	case Leader:
		if n.leader.mustResign() {
			n.resign()
			return true
		}
		n.leader.poll()
	case Resigned:
		if n.timers.electionExpired() {
			// SingleLeader: it may neither vote nor lead again in the epoch that it resigned (KAFKA-16164).
			n.becomeUnattached(n.state.Epoch + 1)
			n.timers.restartElection()
			return true
		}
		n.resigned.announcements.poll()
	}
	return false
}

// NextDeadline returns when the next Tick is due if no other event comes first. It is later than the last Step, and
// ident.Never before Start.
func (n *Node) NextDeadline() ident.Instant {
	if !n.started {
		return ident.Never
	}
	switch n.state.role {
	case Follower:
		return n.follower.deadline()
	case Prospective, Candidate:
		return min(n.timers.election, n.election.requests.deadline())
	case Leader:
		return n.leader.deadline()
	case Resigned:
		return min(n.timers.election, n.resigned.announcements.deadline())
	}
	if n.isVoter() {
		return min(n.timers.election, n.fetcher.deadline())
	}
	return n.fetcher.deadline()
}

// CheckPropose returns an error unless this node leads the epoch and may append sizeBytes. After nil, the caller must
// append the records before the next Step, and then report AppendDone.
func (n *Node) CheckPropose(epoch ident.Epoch, sizeBytes int) error {
	switch {
	case n.leader == nil || n.state.Epoch != epoch:
		return fmt.Errorf("append in epoch %d: node %d is %s in epoch %d: %w", epoch, n.cfg.Self.ID, n.state.role, n.state.Epoch, ErrNotLeader)
	case sizeBytes > int(n.cfg.ProposeMaxBytes):
		return fmt.Errorf("append of %d bytes, at most %d: %w", sizeBytes, n.cfg.ProposeMaxBytes, ErrTooLarge)
	}
	return nil
}

func (n *Node) handleAppendDone(ev AppendDone) {
	for _, v := range ev.Voters {
		n.setVoters(n.voters.add(v))
	}
	switch {
	case n.leader != nil:
		n.leader.appended(ev.Voters)
	case n.log.appending:
		n.log.appending = false
		// The leader's high watermark may be beyond the records that fitted into its response.
		n.log.raiseHighWatermark(min(n.fetcher.leaderHighWatermark, n.log.EndOffset()))
	}
}

// handleSnapshotInstalled continues from the end of the snapshot, with the snapshot's voter set.
func (n *Node) handleSnapshotInstalled(ev SnapshotInstalled) {
	n.installer.installed()
	start, end := n.log.StartOffset(), n.log.EndOffset()
	if start != ev.Snapshot.End || end < ev.Snapshot.End {
		n.fatal("snapshot %s is installed, but the log goes from %d to %d", ev.Snapshot, start, end)
		return
	}
	n.log.snapshotInstalled(ev.Snapshot)
	n.setVoters(n.voters.afterSnapshot(ev.Snapshot, ev.Voters, end))
	if n.leader != nil {
		n.leader.advanceHighWatermark()
	}
	n.timers.excuseStall()
}

// setVoters applies a voter history. Its latest set takes effect immediately, even if it is uncommitted (KIP-853).
func (n *Node) setVoters(h voterHistory) {
	wasVoter := n.isVoter()
	n.voters = h
	if n.isVoter() != wasVoter { // A new voter waits a full timeout before it starts an election.
		n.timers.restartElection()
		n.timers.restartFetch()
	}
	if n.leader != nil {
		n.leader.trackVoters()
	}
}

func (n *Node) reportLeadership() {
	l := n.Leadership()
	if l.Leader != n.reported.Leader || l.Epoch != n.reported.Epoch || !slices.Equal(l.Endpoints, n.reported.Endpoints) {
		n.reported = l
		n.out.Leadership = new(l) // &l would allocate in every step.
	}
}
