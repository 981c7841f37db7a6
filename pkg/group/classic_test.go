package group

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFirstRebalanceWaitsWhileMembersArrive(t *testing.T) {
	h := newHarness(t)
	a, b := h.classic(), h.classic()
	first := a.join()
	h.advance(2 * time.Second)
	second := b.join()
	h.advance(3 * time.Second)
	first.waits()
	h.advance(time.Second)
	expectEqual(t, "subscriptions sent to the leader", len(first.ok().Members), 2)
	expectEqual(t, "subscriptions sent to a follower", len(second.ok().Members), 0)
	expectEqual(t, "leader", second.ok().LeaderID, a.id)
	expectEqual(t, "generation", b.generation, 1)
}

func TestAssignmentIsSentOnlyOnceItIsCommitted(t *testing.T) {
	h := newHarness(t)
	a, b := h.classic(), h.classic()
	a.join()
	b.join()
	h.advance(6 * time.Second)
	follower := b.sync(nil).waits()
	h.stalled = true
	leader := a.sync(map[*classicClient][]byte{a: []byte("a")}).waits()
	follower.waits()
	a.heartbeat(nil)
	h.stalled = false
	h.drain()
	expectEqual(t, "leader's assignment", string(leader.ok().MemberAssignment), "a")
	expectEqual(t, "omitted member's assignment", string(follower.ok().MemberAssignment), "")
}

func TestInvalidJoinsCreateNoGroup(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*kmsg.JoinGroupRequest)
		want   *kerr.Error
	}{
		"empty group id":   {func(r *kmsg.JoinGroupRequest) { r.Group = "" }, kerr.InvalidGroupID},
		"long group id":    {func(r *kmsg.JoinGroupRequest) { r.Group = strings.Repeat("g", MaxIDBytes+1) }, kerr.InvalidGroupID},
		"long instance id": {func(r *kmsg.JoinGroupRequest) { r.InstanceID = new(strings.Repeat("i", MaxIDBytes+1)) }, kerr.InvalidRequest},
		"short session":    {func(r *kmsg.JoinGroupRequest) { r.SessionTimeoutMillis = 5999 }, kerr.InvalidSessionTimeout},
		"long session":     {func(r *kmsg.JoinGroupRequest) { r.SessionTimeoutMillis = 1_800_001 }, kerr.InvalidSessionTimeout},
		"unknown member":   {func(r *kmsg.JoinGroupRequest) { r.MemberID = "m" }, kerr.UnknownMemberID},
		"no protocols":     {func(r *kmsg.JoinGroupRequest) { r.Protocols = nil }, kerr.InconsistentGroupProtocol},
		"no protocol type": {func(r *kmsg.JoinGroupRequest) { r.ProtocolType = "" }, kerr.InconsistentGroupProtocol},
		"large metadata":   {func(r *kmsg.JoinGroupRequest) { r.Protocols[0].Metadata = make([]byte, MaxChangeBytes) }, kerr.GroupMaxSizeReached},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			client := h.classic()
			req := client.joinRequest()
			c.change(req)
			client.send(req).expect(c.want)
			expectEqual(t, "groups", len(h.shard.ListGroups()), 0)
		})
	}
}

func TestGroupSelectsTheProtocolThatAllSupport(t *testing.T) {
	h := newHarness(t)
	a, b, other := h.classic(), h.classic(), h.classic()
	a.protocols, b.protocols, other.protocols = []string{"sticky", "range", "range"}, []string{"roundrobin", "range"}, []string{"sticky"}
	first := a.join()
	b.join()
	other.join().expect(kerr.InconsistentGroupProtocol)
	h.advance(6 * time.Second)
	expectEqual(t, "protocol", *first.ok().Protocol, "range")
}

func TestRebalanceCompletesAsSoonAsAllMembersRejoin(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableClassic()
	joining := h.classic().join()
	a.heartbeat(kerr.RebalanceInProgress)
	h.commit(a.id, 1, 7).ok() // members commit before they revoke their partitions
	expectEqual(t, "assignment during a rebalance", string(h.shard.DescribeGroup(testGroup, 6).Members[0].MemberAssignment), string(classicAssignment(0, 1)))
	a.join()
	joining.waits()
	b.join().ok()
	expectEqual(t, "generation", joining.ok().Generation, 2)
	h.commit(a.id, 1, 8).expect(kerr.IllegalGeneration)
	h.commit(a.id, 2, 8).expect(kerr.RebalanceInProgress)
	h.expectOffset(orders.Name, 7)
}

func TestRepeatedJoinOfAFollowerStartsNoRebalance(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableClassic()
	expectEqual(t, "generation", b.join().ok().Generation, 1)
	h.expectState("classic Stable")
	abandoned := a.join().waits()
	h.expectState("classic PreparingRebalance")
	a.join().waits()
	abandoned.expect(kerr.RebalanceInProgress)
}

func TestSilentMemberIsRemovedAndCannotCommit(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableClassic()
	h.advance(sessionTimeout - time.Second)
	a.heartbeat(nil)
	h.advance(time.Second)
	a.heartbeat(kerr.RebalanceInProgress)
	b.heartbeat(kerr.UnknownMemberID)
	h.commit(b.id, b.generation, 1).expect(kerr.UnknownMemberID)
	expectEqual(t, "members", len(a.join().ok().Members), 1)
}

// keepAlive advances the time while a member sends heartbeats.
func (c *classicClient) keepAlive(d time.Duration, want *kerr.Error) {
	c.h.t.Helper()
	for ; d > 0; d -= 5 * time.Second {
		c.heartbeat(want)
		c.h.advance(5 * time.Second)
	}
}

func TestMemberThatDoesNotRejoinIsRemovedAtTheRebalanceTimeout(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableClassic()
	joining := a.join()
	b.keepAlive(rebalanceTimeout, kerr.RebalanceInProgress)
	expectEqual(t, "members", len(joining.ok().Members), 1) // it outlived its session while it waited
	b.heartbeat(kerr.UnknownMemberID)
}

func TestLeaderThatDoesNotSyncIsRemoved(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableClassic()
	a.join()
	b.join()
	syncing := b.sync(nil)
	a.keepAlive(rebalanceTimeout, nil)
	syncing.expect(kerr.RebalanceInProgress)
	expectEqual(t, "leader", b.join().ok().LeaderID, b.id)
}

func TestUnusedMemberIDHoldsARebalanceOnlyForItsSession(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableClassic()
	vanishing := h.classic()
	vanishing.send(vanishing.joinRequest()).expect(kerr.MemberIDRequired)
	a.join()
	joining := b.join().waits()
	h.advance(sessionTimeout)
	joining.ok()
}

func TestRestartedStaticMemberKeepsItsPartitionsAndFencesItsPredecessor(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableClassic("a", "b")
	restarted := h.classic()
	restarted.instance = a.instance
	resp := restarted.join().ok()
	expectEqual(t, "the leader skips the assignment", resp.SkipAssignment && resp.LeaderID == restarted.id, true)
	restarted.expectAssignment(0, 1)
	b.heartbeat(nil)
	h.failover()
	a.heartbeat(kerr.FencedInstanceID)
	a.join().expect(kerr.FencedInstanceID)
	commit := commitRequest(a.id, a.generation, orders.Name, 1)
	commit.InstanceID = a.instance
	h.sendCommit(commit).expect(kerr.FencedInstanceID)
	restarted.heartbeat(nil)

	old := h.classic()
	old.instance = a.instance
	req := old.joinRequest()
	req.Version = 8
	expectEqual(t, "leader reported to an old client", old.send(req).ok().LeaderID, restarted.id)
}

func TestStaticMemberThatRestartsDuringARebalanceSurvivesFailover(t *testing.T) {
	for _, removed := range []bool{false, true} {
		h := newHarness(t)
		a, b := h.stableClassic("a", "b")
		if removed {
			h.leave("", b.instance).ok()
		}
		h.classic().join()
		restarted := h.classic()
		restarted.instance = b.instance
		joining := restarted.join()
		a.join()
		joining.ok()
		h.failover()
		restarted.heartbeat(kerr.RebalanceInProgress)
		restarted.join().waits()
		b.heartbeat(kerr.FencedInstanceID)
	}
}

func TestAdministratorRemovesAStaticMemberByInstanceID(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableClassic("a", "b")
	h.leave("", new("c")).expect(kerr.UnknownMemberID)
	h.leave(a.id, b.instance).expect(kerr.FencedInstanceID)
	h.leave("", b.instance).ok()
	a.heartbeat(kerr.RebalanceInProgress)
	h.leave(a.id, nil).ok()
	h.failover()
	h.expectState("classic Empty")
}

func TestStableGroupSurvivesFailoverWithoutARebalance(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableClassic()
	h.advance(sessionTimeout - time.Second)
	h.failover()
	h.advance(sessionTimeout - time.Second)
	a.heartbeat(nil)
	b.expectAssignment(2, 3)
	h.commit(b.id, b.generation, 3).ok()
	d := h.shard.DescribeGroup(testGroup, 6)
	expectEqual(t, "description", d.State+" "+d.Protocol+" "+d.Members[1].ClientHost, "Stable range /host")
}

func TestGenerationIsNotIssuedAgainAfterFailover(t *testing.T) {
	h := newHarness(t)
	a, b := h.stableClassic()
	a.join()
	expectEqual(t, "generation", b.join().ok().Generation, 2)
	h.failover()
	b.sync(nil).expect(kerr.RebalanceInProgress)
	a.join()
	expectEqual(t, "generation", b.join().ok().Generation, 3)
}

func TestClosingFailsWaitingRequests(t *testing.T) {
	h := newHarness(t)
	a, _ := h.stableClassic()
	joining := a.join()
	h.stalled = true
	committing := h.commit(a.id, a.generation, 5).waits()
	h.failover()
	joining.expect(kerr.NotCoordinator)
	committing.expect(kerr.NotCoordinator)
	h.expectOffset(orders.Name, -1)
}
