package group

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

type heartbeatRequest = kmsg.ConsumerGroupHeartbeatRequest

func TestPartitionMovesOnlyAfterItsOwnerReleasesIt(t *testing.T) {
	h := newHarness(t)
	a, b := h.consumer("a"), h.consumer("b")
	a.heartbeat("epoch 1: orders[0 1 2 3]")
	b.heartbeat("epoch 2:")
	a.send(nil).ok() // must revoke, but still reports all 4
	a.send(func(r *heartbeatRequest) { r.Topics = nil }).ok()
	h.failover()
	b.heartbeat("epoch 2:")
	h.expectState("consumer Reconciling")
	h.commit("a", 1, 9).ok()
	a.heartbeat("epoch 1: orders[0 1]")
	a.heartbeat("epoch 2: orders[0 1]")
	b.heartbeat("epoch 2: orders[2 3]")
	h.expectState("consumer Stable")
}

// commitAsA commits partitions of orders for the member a.
func (h *harness) commitAsA(epoch int32, indexes ...int32) *call[kmsg.OffsetCommitResponse] {
	req := commitRequest("a", epoch, orders.Name, 1)
	req.Topics[0].Partitions = nil
	for _, index := range indexes {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: index})
	}
	return h.sendCommit(req)
}

func TestCommitInAnEarlierEpochNeedsUninterruptedOwnership(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableConsumers() // a had all partitions in epoch 1
	commit := h.commitAsA
	commit(1, 0, 1).ok()
	commit(1, 0, 2).expect(kerr.StaleMemberEpoch) // b has 2
	commit(0, 0).expect(kerr.StaleMemberEpoch)
	commit(3, 0).expect(kerr.StaleMemberEpoch)

	b.send(withEpoch(leaveEpoch)).ok()
	a.heartbeat("epoch 3: orders[0 1 2 3]")
	commit(1, 0).ok()
	commit(1, 2).expect(kerr.StaleMemberEpoch) // b had it in between
	commit(2, 2).expect(kerr.StaleMemberEpoch)

	h.consumer("c").heartbeat("epoch 4:")
	a.heartbeat("epoch 3: orders[0 1]")
	commit(3, 0, 2).ok()
	h.failover()
	commit(1, 0).ok()
	commit(2, 2).expect(kerr.StaleMemberEpoch)
	a.heartbeat("epoch 4: orders[0 1]")
	commit(1, 0).ok()

	// Earlier releases and Kafka 4.1 store only the current epoch.
	g := h.shard.groups.byID[testGroup]
	member := g.protocol.(*consumerGroup).members["a"]
	member.current.AssignedSince = nil
	member.storeCurrent(g)
	g.settle()
	h.drain()
	h.failover()
	commit(3, 0).expect(kerr.StaleMemberEpoch)
	commit(4, 0).ok()
}

func TestSecondRevocationFencesCommitsForThePartitionsOfTheFirst(t *testing.T) {
	h := newHarness(t)
	a := h.consumer("a")
	a.heartbeat("epoch 1: orders[0 1 2 3]")
	h.consumer("b").heartbeat("epoch 2:")
	a.heartbeat("epoch 1: orders[0 1]")
	h.consumer("c").heartbeat("epoch 3:")
	h.consumer("d").heartbeat("epoch 4:")
	a.heartbeat("epoch 2: orders[0]")
	h.commitAsA(1, 3).expect(kerr.StaleMemberEpoch)
	h.commitAsA(1, 0, 1).ok()
	a.heartbeat("epoch 4: orders[0]")
}

func TestDescribedMemberOwnsWhatItHasYetToRevoke(t *testing.T) {
	h := newHarness(t)
	a, b := h.consumer("a"), h.consumer("b")
	a.heartbeat("epoch 1: orders[0 1 2 3]")
	b.heartbeat("epoch 2:")
	a.heartbeat("epoch 1: orders[0 1]")
	member := h.shard.DescribeConsumerGroup(testGroup).Members[0]
	expectEqual(t, "assignment", fmt.Sprint(member.Assignment.TopicPartitions[0].Partitions), "[0 1 2 3]")
	expectEqual(t, "target", fmt.Sprint(member.TargetAssignment.TopicPartitions[0].Partitions), "[0 1]")

	a.send(withEpoch(leaveEpoch)).ok()
	b.send(withEpoch(leaveEpoch)).ok()
	expectEqual(t, "assignment epoch of the empty group", h.shard.DescribeConsumerGroup(testGroup).AssignmentEpoch, 4)
}

func TestSteadyHeartbeatWritesNothingAndOmitsTheAssignment(t *testing.T) {
	h := newHarness(t)
	a, _ := h.stableConsumers()
	h.failover()
	h.stalled = true
	h.commit("a", 2, 1).waits()
	records := len(h.log)
	resp := a.send(func(r *heartbeatRequest) { r.Topics, r.SubscribedTopicNames, r.RebalanceTimeoutMillis = nil, nil, -1 }).ok()
	expectEqual(t, "assignment", resp.Assignment, nil)
	expectEqual(t, "interval", resp.HeartbeatIntervalMillis, 5000)
	h.stalled = false
	h.drain()
	expectEqual(t, "records besides the commit", len(h.log)-records-1, 0)
}

func TestAssignmentWaitsForItsRecords(t *testing.T) {
	h := newHarness(t)
	h.stalled = true
	joining := h.consumer("a").send(nil).waits()
	h.advance(5 * time.Second)
	joining.expect(kerr.CoordinatorNotAvailable)
	h.consumer("b").send(nil).expect(kerr.CoordinatorNotAvailable)
}

func TestMemberSurvivesALostResponseButNotAStaleEpoch(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableConsumers()
	b.send(withEpoch(leaveEpoch)).ok()
	a.send(nil).ok()
	a.heartbeat("epoch 3: orders[0 1 2 3]")
	a.send(withEpoch(1)).expect(kerr.FencedMemberEpoch)
	a.send(withEpoch(4)).expect(kerr.FencedMemberEpoch)
	b.send(nil).expect(kerr.UnknownMemberID)
	h.consumer("a").heartbeat("epoch 3: orders[0 1 2 3]") // a fenced member rejoins under its id
}

func TestSilentConsumerIsRemovedAndCannotCommit(t *testing.T) {
	h := newHarness(t)
	a, _ := h.stableConsumers()
	h.advance(44 * time.Second)
	a.heartbeat("epoch 2: orders[0 1]")
	h.advance(time.Second)
	h.expectState("consumer Assigning")
	a.heartbeat("epoch 3: orders[0 1 2 3]")
	h.failover()
	h.commit("b", 2, 1).expect(kerr.UnknownMemberID)
}

func TestMemberThatDoesNotRevokeIsRemoved(t *testing.T) {
	h := newHarness(t)
	a, b := h.consumer("a"), h.consumer("b")
	a.heartbeat("epoch 1: orders[0 1 2 3]")
	for range 2 {
		b.heartbeat("epoch 2:")
		a.send(nil).ok()
		h.advance(rebalanceTimeout / 2)
	}
	a.send(nil).expect(kerr.UnknownMemberID)
	b.heartbeat("epoch 3: orders[0 1 2 3]")
}

func TestStaticConsumerHandsItsPartitionsToItsSuccessor(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableConsumers("a", "b")
	successor := h.consumer("a2")
	successor.request.InstanceID = a.request.InstanceID
	successor.send(nil).expect(kerr.UnreleasedInstanceID)
	a.send(withEpoch(staticLeaveEpoch)).ok()
	h.commit("a", staticLeaveEpoch, 1).expect(kerr.StaleMemberEpoch)
	a.send(nil).expect(kerr.FencedMemberEpoch)
	h.failover()
	successor.heartbeat("epoch 2: orders[0 1]")
	b.heartbeat("epoch 2: orders[2 3]")
	h.failover()
	a.send(nil).expect(kerr.FencedInstanceID)
	successor.heartbeat("epoch 2: orders[0 1]")
}

func TestSubscriptionFollowsTheTopics(t *testing.T) {
	h := newHarness(t)
	a := h.consumer("a")
	a.request.SubscribedTopicNames, a.request.SubscribedTopicRegex = nil, new("ord|pay.*") // it must match the entire name
	a.heartbeat("epoch 1: payments[0 1]")
	payouts := Topic{ID: ident.UUID{3}, Name: "payouts", Partitions: 1}
	h.setTopics(orders, payments, payouts)
	a.heartbeat("epoch 2: payments[0 1] payouts[0]")
	h.setTopics(payments, payouts)
	a.heartbeat("epoch 2: payments[0 1] payouts[0]")

	payouts.Partitions = 2
	h.topics = topicList{payouts}
	h.failover() // the change happened while no coordinator was active
	a.heartbeat("epoch 2: payouts[0]")
	a.heartbeat("epoch 3: payouts[0 1]")
}

func TestRegexMatchesOnlyTopicsThatTheClientMayDescribe(t *testing.T) {
	h := newHarness(t)
	h.client.CanDescribe = func(topic string) bool { return topic != orders.Name }
	h.regexConsumer("a", ".*").heartbeat("epoch 1: payments[0 1]")
}

func TestMatchesOfRegexesCountTowardsTheGroupsSize(t *testing.T) {
	h := newHarness(t)
	topics := make([]Topic, 300)
	for i := range topics {
		topics[i] = Topic{ID: ident.UUID{byte(i), byte(i >> 8)}, Name: fmt.Sprintf("%04d", i)}
	}
	h.setTopics(topics...)
	a := h.consumer("a")
	a.request.SubscribedTopicRegex = new(".*")
	a.heartbeat("epoch 1:")
	if got := h.shard.groups.byID[testGroup].usage.members; got < 300*nameOverhead {
		t.Errorf("the group counts as %d bytes", got)
	}
}

func TestRangeAssignorIsUsedOnRequest(t *testing.T) {
	h := newHarness(t)
	a, b := h.consumer("a"), h.consumer("b")
	for _, c := range []*consumerClient{a, b} {
		c.request.ServerAssignor, c.request.SubscribedTopicNames = new("range"), []string{payments.Name, orders.Name}
	}
	b.heartbeat("epoch 1: orders[0 1 2 3] payments[0 1]")
	a.heartbeat("epoch 2:")
	b.heartbeat("epoch 1: orders[2 3] payments[1]")
	d := h.shard.DescribeConsumerGroup(testGroup)
	expectEqual(t, "assignor", d.AssignorName, "range")
	expectEqual(t, "topics in the target of a", len(d.Members[0].TargetAssignment.TopicPartitions), 2)
}

func TestInvalidHeartbeatsCreateNoGroup(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*heartbeatRequest)
		want   *kerr.Error
	}{
		"no member id":         {func(r *heartbeatRequest) { r.MemberID = "" }, kerr.InvalidRequest},
		"long member id":       {func(r *heartbeatRequest) { r.MemberID = strings.Repeat("m", MaxIDBytes+1) }, kerr.InvalidRequest},
		"blank group id":       {func(r *heartbeatRequest) { r.Group = " " }, kerr.InvalidRequest},
		"no rebalance timeout": {func(r *heartbeatRequest) { r.RebalanceTimeoutMillis = -1 }, kerr.InvalidRequest},
		"null partitions":      {func(r *heartbeatRequest) { r.Topics = nil }, kerr.InvalidRequest},
		"no subscription":      {func(r *heartbeatRequest) { r.SubscribedTopicNames = nil }, kerr.InvalidRequest},
		"dynamic static leave": {withEpoch(staticLeaveEpoch), kerr.InvalidRequest},
		"unknown group":        {withEpoch(1), kerr.GroupIDNotFound},
		"unknown assignor":     {func(r *heartbeatRequest) { r.ServerAssignor = new("sticky") }, kerr.UnsupportedAssignor},
		"malformed regex":      {func(r *heartbeatRequest) { r.SubscribedTopicRegex = new("a)|(b") }, kerr.InvalidRegularExpression},
		"expensive regex":      {func(r *heartbeatRequest) { r.SubscribedTopicRegex = new(strings.Repeat("a{1000}b", 9)) }, kerr.InvalidRegularExpression},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			if resp := h.consumer("a").send(c.change).expect(c.want); *resp.ErrorMessage == "" {
				t.Error("the error has no message")
			}
			expectEqual(t, "groups", len(h.shard.ListGroups()), 0)
		})
	}
}
