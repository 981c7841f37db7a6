package group

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/journal"
	"github.com/highwater-io/highwater/pkg/ident"
)

// offsetRecordBytes bounds the fixed fields of an offset's key and value.
const offsetRecordBytes = 64 + ownerFieldBytes + journal.RecordOverhead

// commit is one valid partition of an OffsetCommit request.
type commit struct {
	topic     string
	partition int32
	value     committedOffset
	// code is the partition's error code in the response.
	code *int16
}

// OffsetCommit stores offsets and replies once they are committed. A member must be in its current generation or epoch,
// or in an earlier epoch since which it has held the partitions (KIP-1251). Other clients can commit only while the group is
// empty.
func (s *Shard) OffsetCommit(now Time, req *kmsg.OffsetCommitRequest, reply Reply[kmsg.OffsetCommitResponse]) {
	s.OffsetCommitFrom(now, Client{}, req, reply)
}

// OffsetCommitFrom is OffsetCommit for a known client, whose principal is charged for a new group.
func (s *Shard) OffsetCommitFrom(now Time, client Client, req *kmsg.OffsetCommitRequest, reply Reply[kmsg.OffsetCommitResponse]) {
	s.begin(now, client, req.Group)
	resp, commits := s.parseCommits(req)
	code := s.authorizeCommit(req, commits)
	if code == nil && len(commits) > 0 {
		code = s.admitCommits(req.Group, commits)
	}
	if g := s.groups[req.Group]; g != nil && code == kerr.InvalidCommitOffsetSize {
		commits = g.rejectNewPartitions(commits)
		code = s.admitCommits(req.Group, commits)
	}
	if failCommits(resp, code); code != nil || len(commits) == 0 {
		respond(s, 0, reply, resp)
		return
	}
	g := s.getOrCreate(req.Group)
	g.offsetsWritten = s.journalOffsets(g, commits)
	for _, c := range commits {
		g.setOffset(c.topic, c.partition, c.value)
	}
	respond(s, g.offsetsWritten, reply, resp)
	s.settle(g)
}

// failCommits gives an error, unless it is nil, to all partitions that exist.
func failCommits(resp *kmsg.OffsetCommitResponse, code *kerr.Error) {
	for _, t := range resp.Topics {
		for i, p := range t.Partitions {
			if code != nil && p.ErrorCode != kerr.UnknownTopicOrPartition.Code {
				t.Partitions[i].ErrorCode = code.Code
			}
		}
	}
}

// parseCommits returns the valid partitions, and a response with an error for each of the others.
func (s *Shard) parseCommits(req *kmsg.OffsetCommitRequest) (*kmsg.OffsetCommitResponse, []commit) {
	expires := int64(-1)
	if req.Version <= 4 && req.RetentionTimeMillis != -1 {
		expires = s.now.WallMillis + min(max(req.RetentionTimeMillis, 0), math.MaxInt64-s.now.WallMillis)
	}
	resp := kmsg.NewPtrOffsetCommitResponse()
	var commits []commit
	for _, t := range req.Topics {
		topic, _ := s.topics.ByName(t.Topic)
		results := make([]kmsg.OffsetCommitResponseTopicPartition, len(t.Partitions))
		for i, p := range t.Partitions {
			results[i].Partition = p.Partition
			switch metadata := valueOf(p.Metadata); {
			case p.Partition < 0 || p.Partition >= topic.Partitions:
				results[i].ErrorCode = kerr.UnknownTopicOrPartition.Code
			case len(metadata) > MaxOffsetMetadataBytes && len(javaChars(metadata)) > MaxOffsetMetadataBytes:
				results[i].ErrorCode = kerr.OffsetMetadataTooLarge.Code
			default:
				commits = append(commits, commit{topic.Name, p.Partition, committedOffset{
					offset: p.Offset, leaderEpoch: p.LeaderEpoch, metadata: metadata, topicID: topic.ID, commitMillis: s.now.WallMillis, expireMillis: expires,
				}, &results[i].ErrorCode})
			}
		}
		resp.Topics = append(resp.Topics, kmsg.OffsetCommitResponseTopic{Topic: t.Topic, Partitions: results})
	}
	return resp, commits
}

// authorizeCommit fences senders that are not current members.
func (s *Shard) authorizeCommit(req *kmsg.OffsetCommitRequest, commits []commit) *kerr.Error {
	g := s.groups[req.Group]
	switch {
	case len(req.Group) > MaxIDBytes:
		return kerr.InvalidGroupID
	case req.Generation < 0 && (g == nil || g.empty()):
		return nil
	case g == nil && req.Version >= 9:
		return kerr.GroupIDNotFound
	case g == nil:
		return kerr.IllegalGeneration
	case g.consumer != nil:
		return g.consumer.authorizeCommit(req, commits)
	}
	m, code := g.classic.current(req.MemberID, req.InstanceID, req.Generation)
	if code != nil {
		return code
	}
	if g.classic.state == stateCompleting {
		return kerr.RebalanceInProgress // the member has its new generation, but not yet its partitions
	}
	s.keepAlive(g, m)
	return nil
}

func (c *consumerGroup) authorizeCommit(req *kmsg.OffsetCommitRequest, commits []commit) *kerr.Error {
	switch m := c.members[req.MemberID]; {
	case m == nil:
	case m.classic():
		if req.Generation == m.current.Epoch && m.current.Epoch < m.joined {
			return kerr.RebalanceInProgress
		}
	case req.Version < 9:
		return kerr.UnsupportedVersion
	case m.current.Epoch < m.joined:
		return kerr.StaleMemberEpoch
	case req.Generation < m.current.Epoch && m.keptSince(req.Generation, commits):
		return nil
	}
	return c.checkEpoch(req.MemberID, req.Generation)
}

// keptSince reports whether the member has held all partitions of a commit ever since an epoch. Such a commit has merely
// crossed a heartbeat, and cannot overwrite another owner's offset.
func (m *consumerMember) keptSince(epoch int32, commits []commit) bool {
	return !slices.ContainsFunc(commits, func(c commit) bool {
		since := m.heldSince(ident.TopicPartition{Topic: c.value.topicID, Index: c.partition})
		return since <= 0 || since > epoch
	})
}

// checkEpoch validates the member of an offset request.
func (c *consumerGroup) checkEpoch(id string, epoch int32) *kerr.Error {
	switch m := c.members[id]; {
	case m == nil:
		return kerr.UnknownMemberID
	case epoch == m.current.Epoch && epoch != staticLeaveEpoch:
		return nil
	case m.classic():
		return kerr.IllegalGeneration
	}
	return kerr.StaleMemberEpoch
}

// admitCommits applies the limits. Replacing an offset with one of the same size succeeds even when memory is full.
func (s *Shard) admitCommits(id string, commits []commit) *kerr.Error {
	g := s.groups[id]
	growth, adds := g.growthBy(commits)
	switch {
	case s.busy():
		return kerr.CoordinatorNotAvailable
	case !s.withinCommitLimit(id, commits), !s.fits(id, offsetsShare(g, growth, adds), growth):
		return kerr.InvalidCommitOffsetSize
	}
	return nil
}

// growthBy returns the memory that commits add to a group that may be nil, and whether any is for a new partition.
func (g *group) growthBy(commits []commit) (growth int64, adds bool) {
	var offsets map[string]map[int32]*committedOffset
	if g != nil {
		offsets = g.offsets
	}
	for i, c := range commits {
		growth += c.value.bytes()
		if previous, ok := offsets[c.topic][c.partition]; ok {
			growth -= previous.bytes()
		} else if adds = true; offsets[c.topic] == nil && (i == 0 || commits[i-1].topic != c.topic) {
			growth += topicBytes(c.topic)
		}
	}
	return growth, adds
}

// withinCommitLimit reports whether the records of a commit stay within MaxChangeBytes.
func (s *Shard) withinCommitLimit(id string, commits []commit) bool {
	var size int64
	for _, c := range commits {
		size += offsetRecordBytes + int64(len(id)+len(c.topic)+len(c.value.metadata))
	}
	if size > MaxChangeBytes {
		s.observe(LimitReached, id, "an offset commit exceeds %d bytes; commit fewer partitions per request", MaxChangeBytes)
	}
	return size <= MaxChangeBytes
}

// rejectNewPartitions returns the commits that replace an offset, so that a member whose new partitions do not fit keeps its
// progress in the others.
func (g *group) rejectNewPartitions(commits []commit) (kept []commit) {
	for _, c := range commits {
		if g.offsets[c.topic][c.partition] != nil {
			kept = append(kept, c)
		} else {
			*c.code = kerr.InvalidCommitOffsetSize.Code
		}
	}
	return kept
}
