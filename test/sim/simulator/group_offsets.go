package simulator

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
)

// groupCommit is an OffsetCommit request for one partition.
type groupCommit struct {
	sender     string // the process
	memberID   string
	generation int32
	partition  groupPartition
	// successor is the grant of the member that had taken the partition over when the request arrived, if any.
	successor groupGrant
	stored    bool
}

func (m *groupMember) commitPeriodically() {
	if m.s.quiet {
		return
	}
	if len(m.owned) > 0 && m.generation > 0 {
		m.commit(groupCommit{memberID: m.id, generation: m.generation, partition: m.owned[m.dice.IntN(len(m.owned))]}, m.slot.instance)
	}
	m.after(m.dice.Between(50*time.Millisecond, 600*time.Millisecond), m.commitPeriodically)
}

// commitAsOutsider commits without a generation, as a tool that resets offsets does.
func (m *groupMember) commitAsOutsider() {
	m.commit(groupCommit{generation: -1, partition: groupPartition{groupTopics[0], 0}}, nil)
}

// commit sends an OffsetCommit request, sometimes long after the member has moved on. The offset is chosen on arrival, so a
// higher offset is always the later commit.
func (m *groupMember) commit(commit groupCommit, instance *string) {
	s, grant, p := m.s, m.grant, commit.partition
	commit.sender = m.name
	call := groupCall[kmsg.OffsetCommitResponse]{name: "OffsetCommit", timeout: time.Second, unordered: true}
	call.serve = func(c *shard, now group.Time, reply group.Reply[kmsg.OffsetCommitResponse]) {
		if owner := m.app.owner(p, m); owner != nil && m.app.ledger.honors(grant) && owner.id != commit.memberID {
			commit.successor = owner.grant
		}
		offset := int64(len(s.commits))
		s.commits = append(s.commits, &commit)
		req := &kmsg.OffsetCommitRequest{Version: 9, Group: m.app.id, MemberID: commit.memberID, InstanceID: instance, Generation: commit.generation}
		req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: p.topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: p.index, Offset: offset}}}}
		c.groups().OffsetCommit(now, req, func(resp *kmsg.OffsetCommitResponse, code *kerr.Error) {
			if code == nil && responseError(resp) == nil {
				s.acknowledged(c, m.app, p, offset)
			}
			reply(resp, code)
		})
	}
	call.done = func(_ *kmsg.OffsetCommitResponse, code *kerr.Error, _ groupGrant) {
		switch code {
		case nil:
			m.committedAt = s.w.Now()
		case kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.StaleMemberEpoch, kerr.FencedInstanceID, kerr.GroupIDNotFound:
			s.tally.FencedCommits++
		case kerr.RebalanceInProgress, kerr.UnknownTopicOrPartition, kerr.InvalidCommitOffsetSize:
		default:
			if !m.coordinatorFailed(code) {
				s.fail("Client: %s received %s for OffsetCommit", m.name, code.Message)
			}
		}
	}
	if s.faults && m.dice.Chance(100) {
		s.w.After(m.dice.Between(0, groupSession), func() { call.send(m) })
	} else {
		call.send(m)
	}
}

// fetchOffsets requests all of the group's offsets until a coordinator returns them.
func (m *groupMember) fetchOffsets() {
	groupCall[kmsg.OffsetFetchResponseGroup]{
		name: "OffsetFetch", timeout: time.Second, unordered: true,
		serve: func(c *shard, now group.Time, reply group.Reply[kmsg.OffsetFetchResponseGroup]) {
			m.s.serveOffsetFetch(c, m.app, now, reply)
		},
		done: func(_ *kmsg.OffsetFetchResponseGroup, code *kerr.Error, _ groupGrant) {
			if code != nil && !m.coordinatorFailed(code) {
				m.s.fail("Client: %s received %s for OffsetFetch", m.name, code.Message)
			} else if code != nil {
				m.after(groupHeartbeat, m.fetchOffsets)
			}
		},
	}.send(m)
}

// serveOffsetFetch checks that a current coordinator returns only committed offsets, and none older than those that were
// acknowledged or fetched before the request arrived.
func (s *groupSim) serveOffsetFetch(c *shard, app *groupApp, now group.Time, reply group.Reply[kmsg.OffsetFetchResponseGroup]) {
	l := &app.ledger
	promised := maps.Clone(l.promised)
	c.groups().OffsetFetch(now, &kmsg.OffsetFetchRequestGroup{Group: app.id, MemberEpoch: -1}, func(resp *kmsg.OffsetFetchResponseGroup, code *kerr.Error) {
		defer reply(resp, code)
		if code != nil || c.deposed() {
			return
		}
		s.tally.Fetches++
		for _, p := range partitionsOf(s.image, groupTopics) {
			offset := fetchedOffset(resp, p)
			if want, ok := promised[p]; ok && offset < want {
				s.fail("CommitStays: node %d returned offset %d for %v of group %s, after %d was acknowledged", c.n.id, offset, p, app.id, want)
			}
			if offset > l.offset(p) {
				s.fail("CommitStays: node %d returned offset %d for %v of group %s, but only %d is committed", c.n.id, offset, p, app.id, l.offset(p))
			}
			if offset >= 0 {
				l.promised[p] = max(l.promised[p], offset)
			}
		}
	})
}

// fetchedOffset returns a partition's offset in a response, or -1.
func fetchedOffset(resp *kmsg.OffsetFetchResponseGroup, p groupPartition) int64 {
	for _, t := range resp.Topics {
		i := slices.IndexFunc(t.Partitions, func(f kmsg.OffsetFetchResponseGroupTopicPartition) bool { return f.Partition == p.index })
		if t.Topic == p.topic && i >= 0 {
			return t.Partitions[i].Offset
		}
	}
	return -1
}

// acknowledged checks that a commit is in the committed log when the coordinator acknowledges it.
func (s *groupSim) acknowledged(c *shard, app *groupApp, p groupPartition, offset int64) {
	s.tally.Commits++
	if !s.commits[offset].stored {
		s.fail("CommitStays: node %d acknowledged offset %d for %v of group %s before it was committed", c.n.id, offset, p, app.id)
	}
	app.ledger.promised[p] = max(app.ledger.promised[p], offset)
}
