package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

func (c *consumerGroup) authorizeCommit(_ *group, req *kmsg.OffsetCommitRequest, commits []commit, _ bool) *kerr.Error {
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

// keptSince reports whether the member has held all partitions of a commit ever since an epoch. Such a commit has
// merely crossed a heartbeat, and cannot overwrite another owner's offset.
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

func (c *consumerGroup) authorizeFetch(req *kmsg.OffsetFetchRequestGroup) *kerr.Error {
	if req.MemberID == nil && req.MemberEpoch < 0 {
		return nil
	}
	return c.checkEpoch(valueOf(req.MemberID), req.MemberEpoch)
}

func (c *consumerGroup) subscribed(Topics) (map[string]bool, bool) {
	unresolved := c.selectRegexes(func(r *regex) bool { return !r.stored || r.withheld > 0 })
	return c.subscribedNames(), len(unresolved) == 0
}

func (c *consumerGroup) retention() retention { return retention{changedMillis: c.epochMillis} }
