package group

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/group/internal/budget"
)

// overdraw loads the groups into a pool that they exceed, as after a failover or an upgrade.
func (h *harness) overdraw() {
	h.leaveFree(-1 << 20)
	h.failover()
}

func TestClassicMembersRestartInAnOverdrawnPool(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableClassic()
	h.overdraw()
	h.leave(b.id, nil).ok()
	restarted := h.classic()
	restarted.protocols = append(restarted.protocols, "cooperative-sticky")
	joining := restarted.join().waits()
	a.join().ok()
	joining.ok()
	a.sync(map[*classicClient][]byte{a: classicAssignment(0, 1), restarted: classicAssignment(2, 3)}).ok()
	restarted.expectAssignment(2, 3)
	h.classic().join().expect(kerr.GroupMaxSizeReached)
}

func TestConsumersRestartInAnOverdrawnPool(t *testing.T) {
	h := newHarness(t)
	h.setTopics(wide)
	c := h.regexConsumer("m", "wi.*")
	c.send(nil).ok()
	h.overdraw()
	for i := range 3 {
		c.send(withEpoch(leaveEpoch)).ok()
		c = h.regexConsumer(fmt.Sprint("m-", i), "wi.*")
		expectEqual(t, "partitions", len(c.send(nil).ok().Assignment.Topics[0].Partitions), 100)
	}
}

func TestStoppedGroupsResumeInAnOverdrawnPool(t *testing.T) {
	const groups = 100
	h := newHarness(t)
	h.setTopics(orders, wide)
	h.commit("", -1, 1).ok()
	for i := range groups {
		h.commitTo(fmt.Sprint(i), 100).ok()
	}
	h.overdraw()
	used := h.memory.Used()

	a := h.classic()
	joining := a.join()
	h.advance(3 * time.Second)
	joining.ok()
	a.sync(map[*classicClient][]byte{a: classicAssignment(0, 1, 2, 3)}).ok()
	h.commit(a.id, a.generation, 2).ok()

	resumed := 0
	for i := range groups {
		h.commitTo(fmt.Sprint(i), 100).ok()
		if joined := h.consumerOf(fmt.Sprint(i), "m", wide.Name).send(nil); joined.code == 0 {
			expectEqual(t, "partitions", len(joined.resp.Assignment.Topics[0].Partitions), 100)
			resumed++
		}
	}
	if growth := h.memory.Used() - used; resumed < 10 || growth > budget.Allowance(0)/2 {
		t.Errorf("%d groups resumed and took %d bytes", resumed, growth)
	}
}

func TestVacatedMemoryIsNotGrantedTwice(t *testing.T) {
	h := newHarness(t)
	h.setTopics(wide)
	c := h.consumerOf("first", "m", wide.Name)
	c.send(nil).ok()
	h.overdraw()
	c.send(withEpoch(leaveEpoch)).ok()
	h.leaveFree(25_000)
	h.consumerOf("second", "m", wide.Name).send(nil).expect(kerr.GroupMaxSizeReached)
	h.leaveFree(35_000)
	h.advance(DefaultTiming().RetentionCheckInterval)
	expectEqual(t, "vacated bytes", h.tenants.memory.Of("User:a").Vacated, 0)
}

func TestOnlyTheNewPartitionsOfACommitAreRejected(t *testing.T) {
	h := newHarness(t)
	h.commit("", -1, 1).ok()
	h.overdraw()
	req := commitRequest("", -1, orders.Name, 2)
	req.Topics = append(req.Topics, commitRequest("", -1, payments.Name, 2).Topics...)
	topics := h.sendCommit(req).ok().Topics
	expectEqual(t, "error of the new partition", topics[1].Partitions[0].ErrorCode, kerr.InvalidCommitOffsetSize.Code)
	h.expectOffset(orders.Name, 2)
	h.expectOffset(payments.Name, -1)
}

func TestAGroupWithoutOffsetsRestartsWhenNoNewGroupFits(t *testing.T) {
	h := newHarness(t)
	h.setTopics(orders, wide)
	h.leaveFree(1 << 20)
	a := h.consumer("a")
	a.send(nil).ok()
	h.abandonGroups("small-", 1)
	h.leaveFree(100 << 10)
	a.send(withEpoch(leaveEpoch)).ok()
	h.consumer("b").send(nil).ok()
}
