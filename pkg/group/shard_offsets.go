package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OffsetCommit stores offsets and replies once they are committed. A member must be in its current generation or epoch,
// or in an earlier epoch since which it has held the partitions (KIP-1251). Other clients can commit only while the
// group is empty.
//
// In all requests for offsets, a topic needs its name, whatever the version. If it has an id too, a topic that was
// recreated under that name does not match.
func (s *Shard) OffsetCommit(now Time, req *kmsg.OffsetCommitRequest, reply Reply[kmsg.OffsetCommitResponse]) {
	s.OffsetCommitFrom(now, Client{}, req, reply)
}

// OffsetCommitFrom is OffsetCommit for a known client, whose principal is charged for a new group.
func (s *Shard) OffsetCommitFrom(
	now Time, client Client, req *kmsg.OffsetCommitRequest, reply Reply[kmsg.OffsetCommitResponse],
) {
	g := s.begin(now, client, req.Group)
	resp, commits := parseCommits(s.env, req)
	code := g.authorizeCommit(req, commits, false)
	if code == nil && len(commits) > 0 {
		code = g.admitCommits(commits)
	}
	if g.exists && code == kerr.InvalidCommitOffsetSize {
		commits = g.offsets.rejectNewPartitions(commits)
		code = g.admitCommits(commits)
	}
	failCommits(resp, code)
	if code != nil || len(commits) == 0 {
		respond(s.env, 0, reply, resp)
		return
	}
	g.exists = true
	g.offsetsWritten = g.journalOffsets(commits)
	for _, c := range commits {
		g.offsets.setOffset(c.topic, c.partition, c.value)
	}
	respond(s.env, g.offsetsWritten, reply, resp)
	s.groups.settle(g)
}

// OffsetDelete deletes offsets of topics to which no member subscribes (KIP-496).
func (s *Shard) OffsetDelete(now Time, req *kmsg.OffsetDeleteRequest, reply Reply[kmsg.OffsetDeleteResponse]) {
	s.env.now = now
	switch g := s.groups.byID[req.Group]; {
	case req.Group == "":
		reject(s.env, reply, kerr.InvalidGroupID)
	case g == nil || g.shares():
		reject(s.env, reply, kerr.GroupIDNotFound)
	case !g.protocol.empty() && g.protocol.listing().ProtocolType != consumerProtocolType:
		reject(s.env, reply, kerr.NonEmptyGroup)
	case s.env.busy():
		reject(s.env, reply, kerr.CoordinatorNotAvailable)
	default:
		resp := g.deleteRequested(req.Topics)
		respond(s.env, g.offsetsWritten, reply, resp)
		g.settle()
	}
}

// OffsetFetch replies with a group's offsets for the requested partitions, or with all of them if req.Topics is nil. It
// waits until they are committed, so that it never reports an offset that a failover could take away.
func (s *Shard) OffsetFetch(now Time, req *kmsg.OffsetFetchRequestGroup, reply Reply[kmsg.OffsetFetchResponseGroup]) {
	s.fetchOffsets(now, req, false, reply)
}

// StableOffsetFetch is OffsetFetch with RequireStable: a partition for which an open transaction has an offset gets
// UNSTABLE_OFFSET_COMMIT (KIP-447).
//
// It responds only after a write has proved that the shard is not deposed. A member can join at the new coordinator and
// then reach the old one. It would process the input again from an old offset, and its valid generation would let it
// commit the duplicates.
func (s *Shard) StableOffsetFetch(
	now Time, req *kmsg.OffsetFetchRequestGroup, reply Reply[kmsg.OffsetFetchResponseGroup],
) {
	s.fetchOffsets(now, req, true, reply)
}

func (s *Shard) fetchOffsets(
	now Time, req *kmsg.OffsetFetchRequestGroup, stable bool, reply Reply[kmsg.OffsetFetchResponseGroup],
) {
	s.env.now = now
	g := s.groups.byID[req.Group]
	if g == nil {
		g = &group{offsetsWritten: s.groups.removed} // find would allocate for each of a request's many groups
	} else if code := g.protocol.authorizeFetch(req); code != nil {
		reject(s.env, reply, code)
		return
	}
	resp := g.offsets.fetch(req, s.env.topics, stable)
	written := g.offsetsWritten
	if stable {
		written = s.env.journal.Barrier(now.Monotonic, barrierKey)
		s.env.budget.Charge()
	}
	respond(s.env, written, retriedOnTimeout(reply), resp)
}

// retriedOnTimeout replaces the error after a timeout with the one that the most clients retry. Java consumers before
// 3.9 throw an exception for COORDINATOR_NOT_AVAILABLE (KAFKA-17267). After that error or NOT_COORDINATOR, librdkafka
// does not start to fetch the partitions until they are assigned again.
func retriedOnTimeout(reply Reply[kmsg.OffsetFetchResponseGroup]) Reply[kmsg.OffsetFetchResponseGroup] {
	return func(resp *kmsg.OffsetFetchResponseGroup, code *kerr.Error) {
		if code == kerr.CoordinatorNotAvailable {
			code = kerr.CoordinatorLoadInProgress
		}
		reply(resp, code)
	}
}

// OffsetFetchBytes estimates the memory that the stored offsets add to the response of OffsetFetch.
func (s *Shard) OffsetFetchBytes(req *kmsg.OffsetFetchRequestGroup) (total int64) {
	g := s.groups.byID[req.Group]
	if g == nil {
		return 0
	}
	if req.Topics == nil {
		return g.offsets.bytes
	}
	for _, t := range req.Topics {
		for _, partition := range t.Partitions {
			if o := g.offsets.committed[t.Topic][partition]; o != nil {
				total += int64(len(o.metadata))
			}
		}
	}
	return total
}

// Commit is a group's offset in a partition. LeaderEpoch is -1 if its client sent none.
type Commit struct {
	Offset      int64
	LeaderEpoch int32
	Metadata    string
	AtMillis    int64
}

// LatestCommit returns false if a group has no offset in a partition, or its latest offsets are not replicated yet.
func (s *Shard) LatestCommit(id, topic string, partition int32) (Commit, bool) {
	g := s.groups.byID[id]
	if g == nil || !s.env.journal.IsCommitted(g.offsetsWritten) || g.offsets.committed[topic][partition] == nil {
		return Commit{}, false
	}
	o := g.offsets.committed[topic][partition]
	return Commit{o.offset, o.leaderEpoch, o.metadata, o.commitMillis}, true
}

// HasMembers reports whether a group accepts offsets only from its members.
func (s *Shard) HasMembers(id string) bool {
	g := s.groups.byID[id]
	return g != nil && !g.protocol.empty()
}

// HasCommit is LatestCommit that includes offsets which are not replicated yet, and so may still be lost.
func (s *Shard) HasCommit(id, topic string, partition int32) bool {
	g := s.groups.byID[id]
	return g != nil && g.offsets.committed[topic][partition] != nil
}
