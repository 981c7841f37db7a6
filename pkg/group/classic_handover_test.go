package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// cooperativeJoin adds a third member, and gives it nothing yet. The leader keeps the partitions kept, and the other member its own.
func cooperativeJoin(h *harness, userData []byte, kept ...int32) (leader *classicClient, newcomer *call[kmsg.SyncGroupResponse]) {
	a, b := h.stableClassic()
	c := h.classic()
	a.owned, b.owned = []int32{0, 1}, []int32{2, 3}
	c.join()
	a.join()
	b.join().ok()
	newcomer = c.sync(nil)
	empty := kmsg.ConsumerMemberAssignment{UserData: userData}
	a.sync(map[*classicClient][]byte{a: classicAssignment(kept...), b: classicAssignment(2, 3), c: empty.AppendTo(nil)}).ok()
	b.expectAssignment(2, 3)
	a.owned = kept
	return a, newcomer
}

func TestANewMemberLearnsOfTheSecondCooperativeRebalanceImmediately(t *testing.T) {
	for _, kept := range [][]int32{{0}, nil} {
		leader, newcomer := cooperativeJoin(newHarness(t), nil, kept...)
		newcomer.waits()
		leader.join()
		newcomer.expect(kerr.RebalanceInProgress)
	}
}

func TestANewMemberGetsItsAssignmentIfTheRevocationIsSlow(t *testing.T) {
	h := newHarness(t)
	_, newcomer := cooperativeJoin(h, nil, 0)
	h.advance(maxHandoverWait - time.Millisecond)
	newcomer.waits()
	h.advance(time.Millisecond)
	newcomer.ok()
}

func TestANewMemberDoesNotWaitIfNothingIsRevoked(t *testing.T) {
	_, newcomer := cooperativeJoin(newHarness(t), nil, 0, 1)
	newcomer.ok()
}

func TestANewMemberDoesNotMissUserData(t *testing.T) {
	_, newcomer := cooperativeJoin(newHarness(t), []byte("standby tasks"), 0)
	newcomer.ok()
}
