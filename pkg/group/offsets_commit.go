package group

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

// commit is one valid partition of an OffsetCommit request.
type commit struct {
	topic     string
	partition int32
	value     committedOffset
	// code is the partition's error code in the response.
	code *int16
}

// failCommits gives an error, unless it is nil, to all partitions that exist.
func failCommits(resp *kmsg.OffsetCommitResponse, code *kerr.Error) {
	for _, t := range resp.Topics {
		for i, p := range t.Partitions {
			unknown := p.ErrorCode == kerr.UnknownTopicOrPartition.Code || p.ErrorCode == kerr.UnknownTopicID.Code
			if code != nil && !unknown {
				t.Partitions[i].ErrorCode = code.Code
			}
		}
	}
}

// parseCommits returns the valid partitions, and a response with an error for each of the others.
func parseCommits(e *env, req *kmsg.OffsetCommitRequest) (*kmsg.OffsetCommitResponse, []commit) {
	expires := int64(-1)
	if req.Version <= 4 && req.RetentionTimeMillis != -1 {
		expires = e.now.WallMillis + min(max(req.RetentionTimeMillis, 0), math.MaxInt64-e.now.WallMillis)
	}
	resp := kmsg.NewPtrOffsetCommitResponse()
	var commits []commit
	for _, t := range req.Topics {
		topic, _ := e.topics.ByName(t.Topic)
		results := make([]kmsg.OffsetCommitResponseTopicPartition, len(t.Partitions))
		for i, p := range t.Partitions {
			results[i].Partition = p.Partition
			switch metadata := valueOf(p.Metadata); {
			case !ident.UUID(t.TopicID).IsZero() && t.TopicID != topic.ID:
				results[i].ErrorCode = kerr.UnknownTopicID.Code
			case p.Partition < 0 || p.Partition >= topic.Partitions:
				results[i].ErrorCode = kerr.UnknownTopicOrPartition.Code
			case len(metadata) > MaxOffsetMetadataBytes && len(javaChars(metadata)) > MaxOffsetMetadataBytes:
				results[i].ErrorCode = kerr.OffsetMetadataTooLarge.Code
			default:
				commits = append(commits, commit{topic.Name, p.Partition, committedOffset{
					offset: p.Offset, leaderEpoch: p.LeaderEpoch, metadata: metadata, topicID: topic.ID,
					commitMillis: e.now.WallMillis, expireMillis: expires,
				}, &results[i].ErrorCode})
			}
		}
		resp.Topics = append(resp.Topics, kmsg.OffsetCommitResponseTopic{
			Topic: t.Topic, TopicID: t.TopicID, Partitions: results,
		})
	}
	return resp, commits
}

// authorizeCommit fences senders that are not current members.
func (g *group) authorizeCommit(req *kmsg.OffsetCommitRequest, commits []commit, transactional bool) *kerr.Error {
	switch {
	case len(req.Group) > MaxIDBytes:
		return kerr.InvalidGroupID
	case req.Generation < 0 && g.protocol.empty() && !g.shares():
		return nil
	case !g.exists && req.Version >= 9:
		return kerr.GroupIDNotFound
	case !g.exists:
		return kerr.IllegalGeneration
	}
	return g.protocol.authorizeCommit(g, req, commits, transactional)
}

// admitCommits applies the limits. Replacing an offset with one of the same size succeeds even when memory is full.
func (g *group) admitCommits(commits []commit) *kerr.Error {
	growth, adds := g.offsets.growthBy(commits)
	switch {
	case g.env.busy():
		return kerr.CoordinatorNotAvailable
	case !g.withinCommitLimit(commits), !g.offsetsFit(growth, adds):
		return kerr.InvalidCommitOffsetSize
	}
	return nil
}

// pendingAllowance is how many bytes of pending offsets a shard admits even without free memory, if they only replace
// offsets. After a failover has overdrawn the memory, transactional consumers can thus continue like all others.
const pendingAllowance = 256 << 10

// admitPending is admitCommits for offsets that take memory besides the committed ones until their transaction ends.
func (g *group) admitPending(commits []commit, shardPendingBytes int64) *kerr.Error {
	growth, adds := g.offsets.growthBy(commits)
	replaces := !adds && growth <= 0
	for _, c := range commits {
		growth += pendingBytes(c.value)
	}
	switch allowed := replaces && shardPendingBytes+growth <= pendingAllowance; {
	case !g.withinCommitLimit(commits):
		return kerr.InvalidCommitOffsetSize
	case g.env.busy(), !allowed && !g.offsetsFit(growth, adds):
		// Retriable, because other transactions free their memory when they end.
		return kerr.CoordinatorNotAvailable
	}
	return nil
}

// authorizeTxnCommit is authorizeCommit with the errors after which a producer aborts its transaction and continues.
// Version 6 of TxnOffsetCommit added 2 of them (KIP-1319).
func (g *group) authorizeTxnCommit(req *kmsg.OffsetCommitRequest, version int16, commits []commit) *kerr.Error {
	if req.Generation < 0 && req.MemberID == "" && req.InstanceID == nil && len(req.Group) <= MaxIDBytes && !g.shares() {
		return nil
	}
	code := g.authorizeCommit(req, commits, true)
	tooNew := version < 6 && (code == kerr.StaleMemberEpoch || code == kerr.GroupIDNotFound)
	if code == kerr.RebalanceInProgress || tooNew {
		return kerr.IllegalGeneration
	}
	return code
}
