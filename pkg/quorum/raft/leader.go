package raft

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// leader is the state of the leader for one epoch. It never pushes records: it serves fetches (leader_fetch.go), learns
// from their offsets what each replica has flushed, and advances the high watermark. Its log only grows.
type leader struct {
	*localReplica
	// epochStart is the offset of the epoch's first record, the LeaderChange control record.
	epochStart ident.Offset
	// epochCommitted is set once the high watermark is above epochStart. Only then does the leader know that its high
	// watermark covers everything that its predecessors committed.
	epochCommitted bool

	progress      progressTracker
	delayed       delayedFetches
	changes       voterChanger
	announcements broadcast // BeginQuorumEpoch
}

func newLeader(local *localReplica) *leader {
	l := &leader{localReplica: local, epochStart: local.log.EndOffset()}
	l.progress = progressTracker{observerTimeout: local.cfg.ObserverTimeout}
	l.changes = voterChanger{localReplica: local, progress: &l.progress}
	l.announcements = newBroadcast(local, l.beginQuorumEpochRequest)
	l.announcements.notBefore = l.nextAnnouncement
	l.trackVoters()
	return l
}

// startEpoch appends the epoch's control records. They give the leader a record of its own epoch to commit, even if no
// client writes.
func (l *leader) startEpoch(granting []ReplicaKey) {
	voters := l.voters.current()
	start := &LeaderStart{Epoch: l.state.Epoch, Leader: l.cfg.Self.ID, Voters: voters.Keys(), Granting: granting}
	if !l.voters.inLog() {
		start.Bootstrap = voters
	}
	l.out.LeaderStart = start
}

// trackVoters starts to track the voters that have joined the voter set.
func (l *leader) trackVoters() {
	for _, v := range l.voters.current() {
		if v.Key != l.cfg.Self {
			l.progress.add(v.Key, l.timers.now)
		}
	}
	l.announcements.trackVoters()
}

// close ends the leadership. It cancels the current step's effects that need a leader, and rejects the waiting requests.
func (l *leader) close() {
	l.out.AppendVoters = nil
	l.out.Leading = nil
	l.changes.abort(NotLeaderOrFollower, "the leadership was lost before the change of voters was committed")
	for _, f := range l.delayed {
		l.rejectFetch(f.token, NotLeaderOrFollower)
	}
}

func (l *leader) poll() {
	l.expireDelayedFetches()
	l.changes.expire()
	if l.epochCommitted {
		l.changes.updateOwnEndpoints()
	}
	l.announcements.poll()
}

func (l *leader) deadline() ident.Instant {
	return min(l.checkQuorumDeadline(), l.delayed.deadline(), l.changes.deadline(), l.announcements.deadline())
}

// appended handles an append to the leader's log. voters are the voter sets among the new records.
func (l *leader) appended(voters []VotersAt) {
	l.changes.appended(voters)
	l.advanceHighWatermark()
	l.completeDelayedFetches()
}

// advanceHighWatermark commits what a majority of the voters has flushed (MajorityReached).
//
// It commits nothing until that includes a record of this epoch. A record of an earlier epoch is not safe merely because
// a majority has it: a candidate that lacks it, but has a higher last epoch, could still win and truncate it (figure 8
// of the Raft paper). Once a majority has a record of this epoch, no such candidate can win.
func (l *leader) advanceHighWatermark() {
	voters := l.voters.current()
	if len(voters) == 0 {
		return
	}
	// Only voters count. That excludes observers, and a leader that is removing itself.
	var buffer [8]ident.Offset
	ends := buffer[:0]
	for _, v := range voters {
		ends = append(ends, l.flushedEnd(v.Key))
	}
	slices.Sort(ends)
	switch replicated := ends[len(ends)-voters.Majority()]; {
	case replicated > l.log.EndOffset():
		l.fatal("a majority fetches from %d, beyond the log's end %d", replicated, l.log.EndOffset())
	case replicated > l.epochStart:
		l.commit(replicated)
	}
}

// flushedEnd returns the end of the records that a voter has on disk. Followers can fetch records that the leader has
// not flushed yet, so the leader's own log end offset does not count (KAFKA-10533).
func (l *leader) flushedEnd(voter ReplicaKey) ident.Offset {
	if voter == l.cfg.Self {
		return l.log.flushed
	}
	if p := l.progress.find(voter); p != nil {
		return p.LogEndOffset
	}
	return ident.UnknownOffset
}

// commit raises the high watermark, and completes the requests that were waiting for it.
func (l *leader) commit(end ident.Offset) {
	before := l.log.highWatermark
	l.log.raiseHighWatermark(end)
	if !l.epochCommitted && end > l.epochStart {
		l.epochCommitted = true
		l.timers.leaderlessEpochs = 0
		l.out.Leading = &EpochStart{Epoch: l.state.Epoch, Start: l.epochStart}
	}
	if l.log.highWatermark != before {
		l.completeDelayedFetches()
		l.changes.completeIfCommitted()
	}
}

// advertisedHighWatermark is unknown until the epoch is committed. The value that this node learned as a follower may be
// lower than the one that its predecessor sent to others, and a Kafka follower stops if the high watermark decreases.
func (l *leader) advertisedHighWatermark() ident.Offset {
	if !l.epochCommitted {
		return ident.UnknownOffset
	}
	return l.log.highWatermark
}

func (l *leader) mustResign() bool { return l.isRemoved() || l.timers.now >= l.checkQuorumDeadline() }

// isRemoved reports whether a voter set without this node is committed. Until then, it must lead in order to commit it.
func (l *leader) isRemoved() bool {
	return l.epochCommitted && !l.isVoter() && l.voters.committed(l.log.highWatermark)
}

// checkQuorumDeadline keeps CheckQuorum: it returns when the leader resigns unless more voters fetch (KAFKA-15489). An
// isolated leader sends no heartbeats that could fail, so it would otherwise never notice that it has been replaced.
func (l *leader) checkQuorumDeadline() ident.Instant {
	voters := l.voters.current()
	needed := voters.Majority()
	contacts := make([]ident.Instant, 0, len(voters))
	for _, v := range voters {
		if v.Key == l.cfg.Self {
			needed--
		} else if p := l.progress.find(v.Key); p != nil {
			contacts = append(contacts, p.lastContact)
		}
	}
	if needed <= 0 || needed > len(contacts) { // A sole voter never resigns (KAFKA-16144).
		return ident.Never
	}
	slices.Sort(contacts)
	return contacts[len(contacts)-needed].Add(l.cfg.CheckQuorumTimeout)
}

// preferredSuccessors returns the other voters, the one with the longest log first.
func (l *leader) preferredSuccessors() []ReplicaKey {
	others := slices.DeleteFunc(l.voters.current().Keys(), func(k ReplicaKey) bool { return k == l.cfg.Self })
	slices.SortStableFunc(others, func(a, b ReplicaKey) int { return int(l.flushedEnd(b) - l.flushedEnd(a)) })
	return others
}

// beginQuorumEpochRequest announces the leader. Replication is pull-based, so a voter must learn where to fetch.
func (l *leader) beginQuorumEpochRequest(voter ReplicaKey) Message {
	return &BeginQuorumEpochRequest{
		ClusterID: l.cfg.ClusterID,
		Voter:     voter,
		Leader:    l.cfg.Self.ID,
		Epoch:     l.state.Epoch,
		Endpoints: l.cfg.Endpoints,
	}
}

// nextAnnouncement postpones BeginQuorumEpoch while a voter keeps fetching, because it evidently knows the leader.
func (l *leader) nextAnnouncement(voter ReplicaKey) ident.Instant {
	if p := l.progress.find(voter); p != nil && p.Fetched {
		return p.LastFetch.Add(l.cfg.FetchTimeout / 2)
	}
	return 0
}

// handleResponse handles a response to one of the leader's requests, and returns the leader and epoch that it reports,
// if any.
func (l *leader) handleResponse(r Response) *LeaderInfo {
	if l.changes.awaitsProbe(r.Correlation) {
		l.changes.handleProbeResponse(r)
		return nil
	}
	request := l.announcements.complete(r.Correlation)
	if request == nil || r.Err != nil {
		return nil
	}
	m, ok := r.Msg.(*BeginQuorumEpochResponse)
	if !ok {
		l.fatal("unexpected response %T to BeginQuorumEpoch", r.Msg)
		return nil
	}
	if m.Code == None {
		request.retryAt = l.timers.now.Add(l.cfg.FetchTimeout / 2)
	}
	return &m.Current
}
