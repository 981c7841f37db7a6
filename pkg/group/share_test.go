package group

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

func (h *harness) shareHeartbeat(member string, epoch int32, topics ...string) *call[kmsg.ShareGroupHeartbeatResponse] {
	req := &kmsg.ShareGroupHeartbeatRequest{GroupID: testGroup, MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: topics}
	return send(h, func(r *kmsg.ShareGroupHeartbeatResponse) int16 { return r.ErrorCode },
		func(reply Reply[kmsg.ShareGroupHeartbeatResponse]) {
			h.shard.ShareGroupHeartbeat(h.now, h.client, req, reply)
		})
}

func (h *harness) readShare(index int32) share.State {
	h.t.Helper()
	req := &kmsg.ReadShareGroupStateRequest{GroupID: testGroup, Topics: []kmsg.ReadShareGroupStateRequestTopic{{
		TopicID: orders.ID, Partitions: []kmsg.ReadShareGroupStateRequestTopicPartition{{Partition: index}},
	}}}
	resp := send(h, func(r *kmsg.ReadShareGroupStateResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode },
		func(reply Reply[kmsg.ReadShareGroupStateResponse]) { h.shard.ReadShareStates(h.now, req, reply) }).ok()
	state, err := share.Read(resp.Topics[0].Partitions[0])
	if err != nil {
		h.t.Fatal(err)
	}
	return state
}

// writeShare writes partition 0 of orders.
func (h *harness) writeShare(s share.State) *call[kmsg.WriteShareGroupStateResponse] {
	return h.sendWrite(share.Write{State: s})
}

func (h *harness) sendWrite(s share.Write) *call[kmsg.WriteShareGroupStateResponse] {
	req := &kmsg.WriteShareGroupStateRequest{GroupID: testGroup, Topics: []kmsg.WriteShareGroupStateRequestTopic{{
		TopicID: orders.ID, Partitions: []share.WriteEntry{s.WriteEntry(0)},
	}}}
	return send(h, func(r *kmsg.WriteShareGroupStateResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode },
		func(reply Reply[kmsg.WriteShareGroupStateResponse]) { h.shard.WriteShareStates(h.now, req, reply) })
}

func (h *harness) resetShare(start int64) *call[kmsg.AlterShareGroupOffsetsResponse] {
	req := &kmsg.AlterShareGroupOffsetsRequest{GroupID: testGroup, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic: orders.Name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: start}},
	}}}
	return send(h, func(r *kmsg.AlterShareGroupOffsetsResponse) int16 { return r.ErrorCode },
		func(reply Reply[kmsg.AlterShareGroupOffsetsResponse]) {
			h.shard.AlterShareOffsets(h.now, h.client, req, reply)
		})
}

// sharePosition returns the topic, partition and start offset of a position.
func (h *harness) sharePosition(i int) string {
	p := h.shard.SharePositions(testGroup)[i]
	return fmt.Sprint(p.Topic, p.Partition, p.Start)
}

func successor(s share.State, epoch ident.Epoch, start ident.Offset, ranges ...share.Range) share.State {
	return share.State{Version: s.Version + 1, LeaderEpoch: epoch, Start: start, Ranges: ranges}
}

func TestShareAssignmentUsesEveryPartitionAndEveryMember(t *testing.T) {
	h := newHarness(t)
	for members := 1; members <= 9; members++ {
		h.shareHeartbeat(fmt.Sprint("m", members), 0, orders.Name, "absent").ok()
		h.failover()
		users := make([]int, orders.Partitions)
		for _, m := range h.shard.DescribeShareGroup(testGroup).Members {
			for _, index := range m.Assignment.TopicPartitions[0].Partitions {
				users[index]++
			}
			expectEqual(t, "a member has partitions", len(m.Assignment.TopicPartitions[0].Partitions) > 0, true)
		}
		for index, n := range users {
			if n < max(members/4, 1) || n > (members+3)/4 {
				t.Errorf("partition %d has %d of %d members", index, n, members)
			}
		}
	}
}

func TestShareMembersFollowEpochsAndExpire(t *testing.T) {
	h := newHarness(t)
	h.shareHeartbeat("a", 1).expect(kerr.GroupIDNotFound)
	first := h.shareHeartbeat("a", 0, orders.Name).ok().MemberEpoch
	expectEqual(t, "an unchanged assignment is omitted", h.shareHeartbeat("a", first).ok().Assignment, nil)
	h.shareHeartbeat("b", 0, orders.Name).ok()
	for range 2 { // the first response may be lost
		expectEqual(t, "partitions", len(h.shareHeartbeat("a", first).ok().Assignment.TopicPartitions[0].Partitions), 2)
	}
	h.shareHeartbeat("a", first+5).expect(kerr.FencedMemberEpoch)
	h.shareHeartbeat("c", first).expect(kerr.UnknownMemberID)
	h.failover()
	h.shareHeartbeat("a", first+1).ok()
	h.resetShare(0).expect(kerr.NonEmptyGroup)
	h.advance(share.DefaultConfig.SessionTimeout)
	h.expectState("share Empty")
	h.advance(2 * DefaultTiming().OffsetRetention)
	h.expectState("share Empty")
}

func TestShareGroupsAndOtherGroupsRejectEachOther(t *testing.T) {
	h := newHarness(t)
	h.resetShare(0).ok()
	h.commit("", -1, 7).expect(kerr.GroupIDNotFound)
	h.classic().send(h.classic().joinRequest()).expect(kerr.InconsistentGroupProtocol)
	h.consumer("a").send(withEpoch(0)).expect(kerr.GroupIDNotFound)
	h.expectState("share Empty")

	h = newHarness(t)
	h.commit("", -1, 7).ok()
	h.shareHeartbeat("a", 0, orders.Name).expect(kerr.GroupIDNotFound)
	h.resetShare(0).expect(kerr.GroupIDNotFound)
}

// Kafka's pull requests 23074 and 23112.
func TestDelayedShareWritesChangeNothing(t *testing.T) {
	h := newHarness(t)
	h.shareHeartbeat("a", 0, orders.Name).ok()
	first := successor(h.readShare(0), 3, 10)
	second := successor(first, 3, 20, share.Range{First: 25, Last: 29, Status: share.Finished})
	h.writeShare(second).expect(kerr.FencedStateEpoch)
	h.writeShare(first).ok()
	h.stalled = true
	write, repeated := h.writeShare(second).waits(), h.writeShare(second).waits()
	h.stalled = false
	h.drain()
	write.ok()
	repeated.ok()
	h.failover()
	h.writeShare(first).expect(kerr.FencedStateEpoch)
	h.writeShare(successor(second, 2, 30)).expect(kerr.FencedStateEpoch)
	h.writeShare(successor(second, 3, 30, share.Range{First: 30, Last: 30 + share.MaxWindow})).expect(kerr.InvalidRequest)
	expectEqual(t, "the state", fmt.Sprint(h.readShare(0)), fmt.Sprint(second))
	expectEqual(t, "the position for the lag", h.shard.Summaries()[0].Positions[0].Offset, 25)
	expectEqual(t, "that position after a deletion", h.shard.Summaries()[0].Positions[0].From(22), 27)
}

// KAFKA-20910 and Kafka's pull request 23190.
func TestShareWriteThatPrecedesAResetIsFenced(t *testing.T) {
	h := newHarness(t)
	h.resetShare(5).ok()
	for range 2 {
		delayed := successor(h.readShare(0), 1, 50)
		h.resetShare(5).ok()
		h.writeShare(delayed).expect(kerr.FencedStateEpoch)
	}
	h.shareHeartbeat("a", 0, orders.Name).ok()
	expectEqual(t, "the start after a member has joined", h.readShare(0).Start, 5)
	expectEqual(t, "the start of another partition", h.readShare(1).Start, ident.UnknownOffset)
}

func TestDeposedLeaderCannotWrite(t *testing.T) {
	h := newHarness(t)
	image := imagetest.With(metadata.Empty(), &metadata.TopicRecord{Name: orders.Name, TopicID: orders.ID})
	image = imagetest.With(image, &metadata.PartitionRecord{TopicID: orders.ID, Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}, LeaderEpoch: 4})
	h.shard.ConfigureShareGroups(func(string) share.Config { return share.DefaultConfig }, func() *metadata.Image { return image })
	h.resetShare(600).ok()
	h.writeShare(successor(h.readShare(0), 3, 270)).expect(kerr.FencedStateEpoch)
	h.writeShare(successor(h.readShare(0), 4, 600)).ok()
	image = imagetest.With(image, &metadata.PartitionRecord{TopicID: orders.ID, Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}, LeaderEpoch: 5})
	h.writeShare(h.readShare(0)).ok()
	h.writeShare(successor(h.readShare(0), 4, 610)).expect(kerr.FencedStateEpoch)
}

// KAFKA-20742 and KAFKA-19695.
func TestShareStatesFollowTheirTopic(t *testing.T) {
	h := newHarness(t)
	epoch := h.shareHeartbeat("a", 0, orders.Name).ok().MemberEpoch
	grown := orders
	grown.Partitions++
	h.setTopics(grown)
	expectEqual(t, "the position before any heartbeat", h.sharePosition(4), fmt.Sprint(grown, 4, 0))
	expectEqual(t, "partitions", len(h.shareHeartbeat("a", epoch).ok().Assignment.TopicPartitions[0].Partitions), 5)
	expectEqual(t, "the start of a new partition", h.readShare(4).Start, 0)

	recreated := Topic{ID: ident.UUID{9}, Name: orders.Name, Partitions: 1}
	h.setTopics(recreated)
	h.shareHeartbeat("b", 0, orders.Name).ok()
	expectEqual(t, "the start in a recreated topic", h.sharePosition(0), fmt.Sprint(recreated, 0, 0))
	h.shareHeartbeat("b", leaveEpoch).ok()

	h.setTopics()
	expectEqual(t, "topics", len(h.shareHeartbeat("a", epoch+1).ok().Assignment.TopicPartitions), 0)
	h.shareHeartbeat("a", leaveEpoch).ok()
	h.advance(DefaultTiming().RetentionCheckInterval)
	expectEqual(t, "records that compaction keeps", len(h.compacted()), 0)
}

func TestQueueKeepsATopicCreatedBeforeItsLastMemberLeft(t *testing.T) {
	h := newHarness(t)
	h.shareHeartbeat("a", 0, "later").ok()
	later := Topic{ID: ident.UUID{9}, Name: "later", Partitions: 1}
	h.setTopics(later)
	h.shareHeartbeat("a", leaveEpoch).ok()
	h.failover()
	h.shareHeartbeat("b", 0, "later").ok()
	expectEqual(t, "the position", h.sharePosition(0), fmt.Sprint(later, 0, 0))
}
