package raft

import (
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// follower is the state of a voter or observer that knows the leader of its epoch. The fetcher sends its requests. The
// follower applies the leader's responses to the log, and judges whether the leader is alive.
type follower struct {
	*localReplica
	fetcher   *fetcher
	installer *snapshotInstaller
	update    voterUpdate

	// hasFetched is set once the leader has served a fetch. Until then, the follower has only been told who leads.
	hasFetched bool
	// leaderGone is set when the leader resigns or refuses connections, and cleared if it serves another fetch.
	leaderGone bool
}

func newFollower(local *localReplica, fetcher *fetcher, installer *snapshotInstaller) *follower {
	return &follower{localReplica: local, fetcher: fetcher, installer: installer, update: voterUpdate{localReplica: local}}
}

func (f *follower) poll() {
	if f.timers.fetchExpired() {
		// Only an observer gets here; a voter has started a pre-vote. The observer may be a voter in records that it has
		// not fetched yet, and an election may need its vote, so it must stop rejecting pre-votes.
		f.hasFetched = false
		f.timers.restartFetch()
	}
	f.fetcher.poll()
	f.update.poll(f.hasFetched)
}

func (f *follower) deadline() ident.Instant {
	return min(f.timers.fetch, f.fetcher.deadline(), f.update.deadline())
}

// handleFetchResponse applies a successful response from the leader.
func (f *follower) handleFetchResponse(sent sentFetch, m *FetchResponse) {
	// Overlapping fetches may have extended the log since the request. The log is then a prefix of the leader's, so records
	// still apply. A divergence or a snapshot applies only to the exact log that the request described.
	replacesLog := m.Diverging != nil || m.Snapshot != nil
	if f.fetcher.writing() || replacesLog && (sent.offset != f.log.EndOffset() || f.fetcher.blocked()) {
		f.fetcher.backOff()
		return
	}
	f.leaderResponded()
	f.fetcher.leaderHighWatermark = m.HighWatermark
	f.fetcher.window.measure(sent)
	if replacesLog {
		f.fetcher.window.abandon()
	}

	switch {
	case m.Diverging != nil:
		f.truncate(*m.Diverging)
	case m.Snapshot != nil:
		if err := f.installer.begin(*m.Snapshot, m.HighWatermark); err != nil {
			f.fetcher.fail(err)
		}
	case len(m.Records) > 0:
		f.fetcher.receivedRecords(len(m.Records))
		f.log.appending = true
		f.out.Append = &FetchedRecords{Offset: sent.offset, Epoch: sent.epoch, Records: m.Records}
	default:
		// The leader has compared the logs only below the fetch offset.
		f.log.raiseHighWatermark(min(m.HighWatermark, sent.offset))
	}
}

// truncate removes the records that the leader does not have (LogMatching).
func (f *follower) truncate(leader EpochEnd) {
	switch to := f.log.truncationOffset(leader); {
	case to < f.log.highWatermark:
		// CommittedStays: the leader lacks committed records. Following it would destroy another copy (KAFKA-12460).
		f.fatal("leader %d reports divergence at epoch %d, offset %d; truncating to %d would lose records below the high watermark %d",
			f.state.Leader, leader.Epoch, leader.End, to, f.log.highWatermark)
	case to >= f.log.EndOffset():
		f.fetcher.fail(fmt.Errorf("leader %d reports divergence at epoch %d, offset %d, but the log ends at %d",
			f.state.Leader, leader.Epoch, leader.End, f.log.EndOffset()))
	default:
		f.log.truncating = true
		f.out.Truncate = &to
	}
}

// handleSnapshotChunk applies the leader's response to a FetchSnapshot.
func (f *follower) handleSnapshotChunk(sent sentFetch, m *FetchSnapshotResponse) {
	d := f.installer.download
	if d == nil || f.fetcher.blocked() {
		f.fetcher.backOff()
		return
	}
	if m.Code != None && !snapshotGone(m.Code) { // The download can continue after a retry.
		f.fetcher.fail(fmt.Errorf("fetch of snapshot %s from leader %d: error %d", d.id, d.leader, m.Code))
		return
	}
	f.leaderResponded()
	if err := d.checkChunk(m); err != nil {
		f.installer.abort(err)
		f.fetcher.failAtLeader(err)
		return
	}
	f.fetcher.window.measure(sent)
	d.chunkBytes = f.fetcher.nextChunkBytes(sent, len(m.Bytes))
	f.installer.store(m)
}

// leaderResponded postpones the next election, because the leader has served a fetch.
func (f *follower) leaderResponded() {
	f.hasFetched = true
	f.leaderGone = false
	f.timers.leaderlessEpochs = 0
	f.timers.restartFetch()
	f.fetcher.succeed()
}

// leaderAnnounced handles the leader's BeginQuorumEpoch, which may have been overtaken by its EndQuorumEpoch.
func (f *follower) leaderAnnounced() {
	if !f.leaderGone {
		f.timers.restartFetch()
	}
}

// leaderResigned handles the leader's EndQuorumEpoch. A repeated request does not restart the wait.
func (f *follower) leaderResigned(successors []ReplicaKey) {
	if !f.leaderGone {
		f.leaderGone = true
		f.timers.fetch = f.timers.now.Add(f.successionDelay(successors))
	}
}

// maxRankedSuccessors is the longest list for which halving the election timeout gives distinct delays.
const maxRankedSuccessors = 16

// successionDelay staggers the elections after a resignation, so that the successor with the longest log runs unopposed
// (KIP-595). The first successor starts immediately, and the delay doubles with each later one.
func (f *follower) successionDelay(successors []ReplicaKey) time.Duration {
	timeout := f.cfg.ElectionTimeout
	switch rank := slices.IndexFunc(successors, func(s ReplicaKey) bool { return s.matches(f.cfg.Self) }); {
	case f.installer.status.Active: // Its log is too short to win.
		return f.timers.jitter(timeout)
	case rank == 0:
		return 0
	case rank < 0 || len(successors) > maxRankedSuccessors:
		return f.timers.jitter(timeout)
	default:
		return min(timeout, (timeout>>(len(successors)-1))<<(rank-1))
	}
}

// unreachableDelay, with jitter, keeps the followers of a crashed leader from starting their elections together.
const unreachableDelay = 50 * time.Millisecond

// leaderUnreachable shortens a voter's fetch timeout, because the leader's process has evidently exited.
func (f *follower) leaderUnreachable() {
	if f.isVoter() {
		f.leaderGone = true
		f.timers.fetch = min(f.timers.fetch, f.timers.now.Add(f.timers.jitter(unreachableDelay)))
	}
}
