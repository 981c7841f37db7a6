package group

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

func (h *harness) countEvents(kind EventKind) int {
	return len(slices.DeleteFunc(slices.Clone(h.events), func(e Event) bool { return e.Kind != kind }))
}

func TestLargeGroupBatchesItsAssignments(t *testing.T) {
	h := newHarness(t)
	for i := range 500 {
		h.consumer(fmt.Sprint("member-", i)).send(nil).ok()
	}
	expectEqual(t, "target assignments", h.countEvents(Rebalanced), largeMembers+1)
	h.expectState("consumer Assigning")

	late := h.consumerOf(testGroup, "late", payments.Name)
	expectEqual(t, "interval", late.send(nil).ok().HeartbeatIntervalMillis, 1000)
	late.heartbeat("epoch 101:")
	h.commit("late", 101, 1).expect(kerr.StaleMemberEpoch) // a removed member with its id may have had that epoch
	h.advance(time.Second)
	late.heartbeat("epoch 501: payments[0 1]")
	expectEqual(t, "target assignments", h.countEvents(Rebalanced), largeMembers+2)
	expectEqual(t, "interval", late.send(nil).ok().HeartbeatIntervalMillis, 5000)
	h.commit("late", 501, 1).ok()
}

func TestMemberThatAwaitsItsFirstAssignmentCannotCommitAfterAFailover(t *testing.T) {
	h := newHarness(t)
	for i := range largeMembers + 1 {
		h.consumer(fmt.Sprint("member-", i)).send(nil).ok()
	}
	late := h.consumerOf(testGroup, "late", payments.Name)
	late.heartbeat("epoch 101:")
	h.failover()
	h.commit("late", 101, 1).expect(kerr.StaleMemberEpoch)
	late.heartbeat("epoch 102: payments[0 1]")
	h.commit("late", 102, 1).ok()
}

func TestMembersShareEqualSubscriptions(t *testing.T) {
	h := newHarness(t)
	names := make([]string, 1000)
	for i := range names {
		names[i] = fmt.Sprintf("company.region.domain.service.events-%04d", i)
	}
	const members = 150
	for i := range members {
		h.consumerOf(testGroup, fmt.Sprint(i), names...).send(nil).ok()
	}
	used := h.memory.Used()
	if used > 256<<10 {
		t.Errorf("the group takes %d bytes", used)
	}
	if described := h.shard.DescribeBytes(testGroup); described < members*1000*41 {
		t.Errorf("its description is estimated at %d bytes", described)
	}
	h.failover()
	expectEqual(t, "memory after loading", h.memory.Used(), used)
	described := h.shard.DescribeConsumerGroup(testGroup).Members
	expectEqual(t, "topics after loading", slices.Equal(described[0].SubscribedTopics, names), true)
	expectEqual(t, "shared list", &described[0].SubscribedTopics[0], &described[members-1].SubscribedTopics[0])
	for i := range members {
		h.leave(fmt.Sprint(i), nil).ok()
	}
	expectEqual(t, "memory of the empty group", h.memory.Used(), groupBytes(testGroup))
}

// costlyRegex matches every name, and needs a new state of the automaton for most characters.
var costlyRegex = ".*|" + strings.Repeat("(?:.*[0-7].{20}(?:.?){100})?", 4)

// hashedTopics returns topics with 1 partition whose names have no common prefix.
func hashedTopics(n int) []Topic {
	topics := make([]Topic, n)
	for i := range topics {
		hash := uint64(i+1) * 0x9e3779b97f4a7c15
		topics[i] = Topic{ID: ident.UUID{9, byte(i), byte(i >> 8)}, Name: fmt.Sprintf("%x%x%x", hash, hash*hash, hash*hash*hash), Partitions: 1}
	}
	return topics
}

// assignedTopics sends a heartbeat and returns the number of topics in the member's assignment.
func (c *consumerClient) assignedTopics() int {
	resp := c.send(nil).ok()
	c.request.MemberEpoch = resp.MemberEpoch
	return len(resp.Assignment.Topics)
}

func TestCostlyRegexIsMatchedOverSeveralHeartbeats(t *testing.T) {
	h := newHarness(t)
	topics := hashedTopics(100)
	h.setTopics(topics...)
	h.sendCommit(commitRequest("", -1, topics[0].Name, 7)).ok()
	a := h.regexConsumer("a", costlyRegex)
	expectEqual(t, "topics after 1 heartbeat", a.assignedTopics(), 0)
	expectEqual(t, "steps within the budget", h.tenants.earned["User:a"].Sub(h.now.Monotonic) < 2*heartbeatSteps*stepTime, true)
	h.jump(2 * week)
	h.expectOffset(topics[0].Name, 7) // the member may turn out to subscribe to it

	h.setTopics(append(topics, Topic{ID: ident.UUID{8}, Name: "-before-the-others", Partitions: 1})...)
	for heartbeats := 0; a.assignedTopics() != 101; heartbeats++ {
		if h.advance(time.Second); heartbeats == 30 {
			t.Fatal("the regex was not resolved")
		}
	}
	expectEqual(t, "interval", a.send(nil).ok().HeartbeatIntervalMillis, 5000)
}

func TestRegexesSpendOnlyTheirPrincipalsSteps(t *testing.T) {
	h := newHarness(t)
	h.tenants.spend("User:a", h.now.Monotonic, int(stepBurst/stepTime))
	a, b := h.regexConsumer("a", "ord.*"), h.regexConsumer("b", "ord.*")
	a.heartbeat("epoch 1:")
	b.request.Group, h.client.Principal = "other", "User:b"
	b.heartbeat("epoch 1: orders[0 1 2 3]")
	h.client.Principal = "User:a"
	h.advance(time.Second)
	a.heartbeat("epoch 2: orders[0 1 2 3]")
}

func TestRegexKeepsItsMatchesIfMoreDoNotFit(t *testing.T) {
	h := newHarness(t)
	h.setTopics(orders)
	a := h.regexConsumer("a", ".*")
	a.heartbeat("epoch 1: orders[0 1 2 3]")
	h.leaveFree(1000)
	used := h.memory.Used()
	h.setTopics(append(hashedTopics(100), orders)...)
	for range 2 {
		a.heartbeat("epoch 1: orders[0 1 2 3]")
	}
	h.expectState("consumer Assigning")
	expectEqual(t, "memory", h.memory.Used(), used)
	h.leaveFree(1 << 20)
	expectEqual(t, "topics", a.assignedTopics(), 101)
	h.expectState("consumer Stable")
}

func TestMigrationIsChargedForWhatItDecodes(t *testing.T) {
	h := newHarness(t)
	names := make([]string, 1000)
	for i := range names {
		names[i] = fmt.Sprint(i)
	}
	h.classic().joinWith(kmsg.ConsumerMemberMetadata{Topics: names}).waits()
	h.advance(3 * time.Second)
	h.leaveFree(20_000)
	h.consumer("c").send(nil).expect(kerr.GroupMaxSizeReached)
	h.leaveFree(100_000)
	h.consumer("c").send(nil).ok()
}
