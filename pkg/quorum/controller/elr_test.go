package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func (h *harness) fence(ids ...ident.NodeID) {
	h.t.Helper()
	for _, id := range ids {
		if answer := h.heartbeat(id, func(r *kmsg.BrokerHeartbeatRequest) { r.WantFence = true }); !answer.IsFenced {
			h.t.Fatalf("broker %d is not fenced: %+v", id, answer)
		}
	}
}

func (h *harness) unfence(ids ...ident.NodeID) {
	h.t.Helper()
	for _, id := range ids {
		if answer := h.heartbeat(id, nil); answer.IsFenced {
			h.t.Fatalf("broker %d is not unfenced: %+v", id, answer)
		}
	}
}

// crash fences a broker and registers its next process, still fenced; clean says that it lost nothing.
func (h *harness) crash(id ident.NodeID, incarnation byte, clean bool) {
	h.t.Helper()
	if !h.broker(id).Fenced {
		h.fence(id)
	}
	r := registration(id, incarnation)
	if clean {
		r = h.restarted(id, incarnation)
	}
	if code := h.register(r).ErrorCode; code != 0 {
		h.t.Fatalf("registration of %d: %s", id, name(code))
	}
}

// trio is a topic of one partition on 1, 2 and 3 with that min ISR.
func (h *harness) trio(minISR string) ident.UUID {
	h.t.Helper()
	h.start(1, 2, 3)
	return h.createTopics(createRequest(manualWith("a", "min.insync.replicas", minISR, []int32{1, 2, 3})))[0].TopicID
}

// KIP-966: who leaves an ISR that is, or becomes, smaller than its minimum is eligible; who leaves a larger one is not.
func TestReplicasThatLeaveAnISRBelowItsMinimumAreEligible(t *testing.T) {
	h := newHarness(t, testConfig())
	id := h.trio("2")
	h.fence(3)
	h.want("a", 0, "leader 1 le 0 pe 1 isr [1 2]") // the high watermark goes on without 3
	h.fence(2)
	h.want("a", 0, "leader 1 le 0 pe 2 isr [1] elr [2]")
	h.fence(1)
	h.want("a", 0, "leader -1 le 1 pe 3 isr [] elr [1 2] last [1]")
	h.unfence(3) // it lacks what 1 and 2 committed
	h.want("a", 0, "leader -1 le 1 pe 3 isr [] elr [1 2] last [1]")
	h.unfence(2)
	h.want("a", 0, "leader 2 le 2 pe 4 isr [2] elr [1]") // without loss: nothing was committed since it left
	h.unfence(1)
	h.want("a", 0, "leader 2 le 2 pe 4 isr [2] elr [1]") // leadership does not go to an eligible replica while somebody is in sync
	h.alter(h.proposal(2, id, 0, 2, 3))
	h.want("a", 0, "leader 2 le 2 pe 5 isr [2 3]") // now the high watermark may move without 1
	h.alter(h.proposal(2, id, 0, 2, 3, 1))
	h.want("a", 0, "leader 2 le 2 pe 6 isr [2 3 1]")
}

func TestAnEligibleReplicaThatJoinsTheISRIsNoLongerEligible(t *testing.T) {
	h := newHarness(t, testConfig())
	id := h.trio("3")
	h.fence(2, 3)
	h.want("a", 0, "leader 1 le 0 pe 2 isr [1] elr [2 3]")
	h.unfence(2)
	h.alter(h.proposal(1, id, 0, 1, 2))
	h.want("a", 0, "leader 1 le 0 pe 3 isr [1 2] elr [3]")
	h.alter(h.proposal(1, id, 0, 1)) // and by its leader's word it is again
	h.want("a", 0, "leader 1 le 0 pe 4 isr [1] elr [2 3]")
}

// A13.3: the partitions of one topic may differ in their number of replicas.
func TestTheEffectiveMinISRIsThePartitionsOwn(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2, 3)
	h.createTopics(createRequest(manualWith("a", "min.insync.replicas", "2", []int32{1, 2}, []int32{2, 1})))
	h.take(h.c.AlterPartitionReassignments(h.now, reassignRequest("a", 1, []int32{2})))
	h.verify("a", 1)
	if got := h.partition("a", 1).Replicas; len(got) != 1 {
		t.Fatalf("replicas %v", got)
	}
	h.fence(1)
	h.want("a", 0, "leader 2 le 1 pe 1 isr [2] elr [1]")
	if p := h.partition("a", 1); len(p.ELR) != 0 {
		t.Errorf("the only replica is as many as it takes: %s", show(p))
	}
	h.fence(2)
	h.unfence(2)
	if p := h.partition("a", 1); p.Leader != 2 || len(p.ELR) != 0 || p.RecoveryState != metadata.Recovered {
		t.Errorf("got %s", show(p))
	}
}

// KAFKA-16540: who was eligible by the old min ISR is not by the new one, from the same batch on.
func TestChangingTheMinISRClearsTheELR(t *testing.T) {
	for what, c := range map[string]struct {
		request *kmsg.IncrementalAlterConfigsRequest
		want    string // records
		a, b    string
	}{
		"lowered": {configRequest("a", configOp(opSet, "min.insync.replicas", "1")), "CONFIG CLEAR_ELR",
			"leader 1 le 0 pe 3 isr [1]", "leader 1 le 0 pe 2 isr [1] elr [2 3]"},
		"raised": {configRequest("a", configOp(opSet, "min.insync.replicas", "3")), "CONFIG CLEAR_ELR",
			"leader 1 le 0 pe 3 isr [1]", "leader 1 le 0 pe 2 isr [1] elr [2 3]"},
		"not set any more": {configRequest("a", configOp(opDelete, "min.insync.replicas", "")), "CONFIG CLEAR_ELR",
			"leader 1 le 0 pe 3 isr [1]", "leader 1 le 0 pe 2 isr [1] elr [2 3]"},
		"set as it is": {configRequest("a", configOp(opSet, "min.insync.replicas", "2")), "",
			"leader 1 le 0 pe 2 isr [1] elr [2]", "leader 1 le 0 pe 2 isr [1] elr [2 3]"},
		"something else": {configRequest("a", configOp(opSet, "retention.ms", "7")), "CONFIG",
			"leader 1 le 0 pe 2 isr [1] elr [2]", "leader 1 le 0 pe 2 isr [1] elr [2 3]"},
		// Only topics without a setting of their own follow that of the cluster.
		"of the cluster": {clusterConfigRequest(configOp(opSet, "min.insync.replicas", "2")), "CONFIG CLEAR_ELR",
			"leader 1 le 0 pe 2 isr [1] elr [2]", "leader 1 le 0 pe 3 isr [1]"},
		"of the cluster, and of a topic that sets its own": {func() *kmsg.IncrementalAlterConfigsRequest {
			r := clusterConfigRequest(configOp(opSet, "min.insync.replicas", "2"))
			r.Resources = append(r.Resources, configRequest("a", configOp(opSet, "min.insync.replicas", "3")).Resources...)
			return r
		}(), "CONFIG CONFIG CLEAR_ELR CLEAR_ELR", "leader 1 le 0 pe 3 isr [1]", "leader 1 le 0 pe 3 isr [1]"},
	} {
		t.Run(what, func(t *testing.T) {
			h := newHarness(t, testConfig())
			h.alterConfigs(clusterConfigRequest(configOp(opSet, "min.insync.replicas", "3")))
			h.trio("2")
			h.create("b", []int32{1, 2, 3})
			h.fence(3, 2)
			h.want("a", 0, "leader 1 le 0 pe 2 isr [1] elr [2]")
			h.want("b", 0, "leader 1 le 0 pe 2 isr [1] elr [2 3]")
			for _, r := range h.alterConfigs(c.request) {
				if r.ErrorCode != 0 {
					t.Fatalf("%s: %s", name(r.ErrorCode), message(r.ErrorMessage))
				}
			}
			if got := kinds(h.log); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
			h.want("a", 0, c.a)
			h.want("b", 0, c.b)
		})
	}
}

// Without a leader nobody commits by the new min ISR, and the eligible replicas are all that there is.
func TestChangingTheMinISRKeepsWhoCanBringALeaderlessPartitionBack(t *testing.T) {
	for _, beside := range []bool{false, true} {
		h := newHarness(t, testConfig())
		h.start(1, 2, 3)
		partitions := [][]int32{{1, 2}}
		if beside { // one that has a leader and an ELR
			partitions = append(partitions, []int32{3, 1})
		}
		h.createTopics(createRequest(manualWith("a", "min.insync.replicas", "2", partitions...)))
		h.fence(2, 1)
		if p := h.partition("a", 0); show(p) != "leader -1 le 1 pe 2 isr [] elr [1 2] last [1]" {
			t.Fatal(show(p))
		}
		h.alterConfigs(configRequest("a", configOp(opSet, "min.insync.replicas", "1")))
		p := h.partition("a", 0)
		if p.Leader != ident.NoNode || !slices.Equal(p.ELR, []ident.NodeID{1, 2}) || !slices.Equal(p.LastKnownELR, []ident.NodeID{1}) {
			t.Fatalf("left with %s", show(p))
		}
		h.unfence(2)
		if p := h.partition("a", 0); p.Leader != 2 || len(p.ELR) > 0 || p.RecoveryState != metadata.Recovered {
			t.Errorf("it may commit alone, and nobody else is eligible: %s", show(p))
		}
		if beside {
			h.want("a", 1, "leader 3 le 0 pe 2 isr [3]")
		}
	}
}

// KAFKA-19522.
func TestLastKnownLeaderLeadsWhenItIsUnfencedAndNotBefore(t *testing.T) {
	h := newHarness(t, testConfig())
	h.trio("2")
	h.fence(3, 2)
	h.crash(2, 2, false)
	h.crash(1, 2, false)
	h.want("a", 0, "leader -1 le 1 pe 5 isr [] last [1]") // both lost their page caches
	h.unfence(3)
	h.unfence(2) // elections that it takes no part in
	h.elect(electRequest(preferredElection, "a", 0))
	h.want("a", 0, "leader -1 le 1 pe 5 isr [] last [1]")
	h.unfence(1)
	h.want("a", 0, "leader 1 le 2 pe 6 isr [1] recovering") // marked: it may lack what 2 had acknowledged with it
}

// KAFKA-18940: an election is unclean when records may be lost by it, whatever list the leader comes from. See
// also metrics_elections of the node, which counts by the same.
func TestOnlyLossyElectionsAreMarked(t *testing.T) {
	for what, c := range map[string]struct {
		do   func(h *harness)
		want string
	}{
		"from the ISR": {func(h *harness) { h.fence(1) }, "leader 2 le 1 pe 1 isr [2 3]"},
		"from the ELR": {func(h *harness) { h.fence(3, 2, 1); h.unfence(2) }, "leader 2 le 2 pe 4 isr [2] elr [1]"},
		"last known":   {func(h *harness) { h.fence(3); h.crash(2, 2, false); h.crash(1, 2, false); h.unfence(2, 1) }, "leader 1 le 2 pe 6 isr [1] recovering"},
		"unclean": {func(h *harness) {
			h.fence(3, 2, 1)
			h.unfence(3)
			h.elect(electRequest(uncleanElection, "a", 0))
		}, "leader 3 le 2 pe 4 isr [3] recovering"},
	} {
		t.Run(what, func(t *testing.T) {
			h := newHarness(t, testConfig())
			h.trio("2")
			c.do(h)
			h.want("a", 0, c.want)
		})
	}
}

// KAFKA-18635.
func TestRestartThatMayHaveLostRecordsLeavesISRAndELR(t *testing.T) {
	for what, c := range map[string]struct {
		clean bool
		want  string // with everybody unfenced but 1
	}{
		"lost nothing": {true, "leader 2 le 2 pe 4 isr [2] elr [1]"},
		"may have":     {false, "leader -1 le 1 pe 4 isr [] elr [1] last [1]"},
	} {
		t.Run(what, func(t *testing.T) {
			h := newHarness(t, testConfig())
			h.trio("2")
			h.fence(3, 2, 1)
			h.want("a", 0, "leader -1 le 1 pe 3 isr [] elr [1 2] last [1]")
			h.crash(2, 2, c.clean)
			h.unfence(2, 3)
			h.want("a", 0, c.want)
		})
	}
	// A restart that the controller sees before the session ends: from the ISR straight out of everything.
	h := newHarness(t, testConfig())
	h.trio("2")
	h.fence(3)
	h.now = h.now.Add(3 * time.Second)
	h.c.Contact(h.now, 1, h.broker(1).Epoch)
	h.c.deadline = h.now
	h.register(registration(2, 2))
	h.want("a", 0, "leader 1 le 0 pe 2 isr [1]")
	// One of another epoch than the registered one proves nothing.
	h.fence(1)
	r := h.restarted(1, 2)
	r.PreviousBrokerEpoch--
	h.register(r)
	h.want("a", 0, "leader -1 le 1 pe 4 isr [] last [1]")
}

// Where a batch can't hold all that follows, the broker is registered when it is out of the last ELR.
func TestReturnedBrokerIsRegisteredWhenItHasLeftAllELRs(t *testing.T) {
	cfg := testConfig()
	cfg.MaxRecords = 40
	h := newHarness(t, cfg)
	h.start(1, 2)
	for _, topic := range []string{"a", "b", "c"} {
		h.createTopics(createRequest(manualWith(topic, "min.insync.replicas", "2", slices.Repeat([][]int32{{1, 2}}, 30)...)))
	}
	h.run(4*time.Second, 1)
	if p := h.partition("c", 29); !slices.Equal(p.ELR, []ident.NodeID{2}) {
		t.Fatal(show(p))
	}
	tries := 0
	for ; ; tries++ {
		code := h.register(registration(2, 2)).ErrorCode
		if code == 0 {
			break
		}
		if name(code) != "REQUEST_TIMED_OUT" || tries > 5 {
			t.Fatalf("try %d: %s", tries, name(code))
		}
	}
	if left := h.c.appended.electableOn(2); len(left) != 0 || tries < 2 {
		t.Errorf("after %d tries it is in %d ELRs", tries, len(left))
	}
}

func TestUnregisteredBrokerLeavesELRs(t *testing.T) {
	h := newHarness(t, testConfig())
	h.trio("2")
	h.fence(3, 2)
	r := kmsg.NewPtrUnregisterBrokerRequest()
	r.BrokerID = 2
	h.take(h.c.UnregisterBroker(h.now, r))
	h.want("a", 0, "leader 1 le 0 pe 3 isr [1]")
}

func TestReassignmentDropsEligibleReplicasThatLeave(t *testing.T) {
	h := newHarness(t, testConfig())
	id := h.trio("3")
	h.start(4)
	h.fence(3, 2)
	h.want("a", 0, "leader 1 le 0 pe 2 isr [1] elr [2 3]")
	h.take(h.c.AlterPartitionReassignments(h.now, reassignRequest("a", 0, []int32{1, 4})))
	h.want("a", 0, "leader 1 le 0 pe 3 isr [1] elr [2 3] replicas [1 4 2 3] adding [4] removing [2 3]")
	// Cancelled, it is as before.
	h.take(h.c.AlterPartitionReassignments(h.now, reassignRequest("a", 0, nil)))
	h.want("a", 0, "leader 1 le 1 pe 4 isr [1] elr [2 3]")
	h.take(h.c.AlterPartitionReassignments(h.now, reassignRequest("a", 0, []int32{1, 4})))
	h.alter(h.proposal(1, id, 0, 1, 4))
	h.want("a", 0, "leader 1 le 2 pe 6 isr [1 4]")
}

// A replica that was being added is given up for others that hold what is acknowledged, never for nobody, and for fewer of
// them than the min ISR only when that is lowered.
func TestCancelWaitsForThoseThatStay(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2, 3)
	id := h.createTopics(createRequest(manualWith("a", "min.insync.replicas", "3", []int32{1, 2})))[0].TopicID
	h.take(h.c.AlterPartitionReassignments(h.now, reassignRequest("a", 0, []int32{1, 2, 3})))
	if code := h.alter(h.proposal(1, id, 0, 1, 2, 3)).ErrorCode; code != 0 {
		t.Fatal(name(code))
	}
	h.take(h.c.AlterPartitionReassignments(h.now, reassignRequest("a", 0, []int32{1, 2})))
	h.verify("a", 0)
	h.start(4)
	h.take(h.c.AlterPartitionReassignments(h.now, reassignRequest("a", 0, []int32{1, 2, 4})))
	h.alter(h.proposal(1, id, 0, 1, 4))
	h.fence(2, 1)
	p := h.partition("a", 0)
	if p.Leader != 4 {
		t.Fatal(show(p))
	}
	d := h.c.AlterPartitionReassignments(h.now, reassignRequest("a", 0, nil))
	h.take(d)
	if code := d.Response.(*kmsg.AlterPartitionAssignmentsResponse).Topics[0].Partitions[0].ErrorCode; code != kerr.InvalidReplicaAssignment.Code {
		t.Errorf("nobody that stays is alive: %s, %s", name(code), show(h.partition("a", 0)))
	}
	h.unfence(1)
	h.alter(h.proposal(4, id, 0, 4, 1))
	if code, _ := h.reassign(reassignRequest("a", 0, nil)); code != "INVALID_REPLICA_ASSIGNMENT" {
		t.Errorf("one that stays holds what is acknowledged: %s, %s", code, show(h.partition("a", 0)))
	}
	h.alterConfigs(configRequest("a", configOp(opSet, "min.insync.replicas", "1")))
	h.reassign(reassignRequest("a", 0, nil))
	if p := h.partition("a", 0); p.Leader != 1 || p.RecoveryState != metadata.Recovered || !slices.Equal(p.ISR, []ident.NodeID{1}) {
		t.Errorf("got %s", show(p))
	}
}

func TestCancelDoesNotCountADamagedReplicaAsACopy(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2, 3, 4)
	id := h.createTopics(createRequest(manualWith("a", "min.insync.replicas", "2", []int32{1, 2})))[0].TopicID
	h.reassign(reassignRequest("a", 0, []int32{1, 2, 3, 4}))
	h.alter(h.proposal(1, id, 0, 1, 2, 3))
	h.alter(h.proposal(1, id, 0, 1))
	h.fence(3, 2, 1)
	h.crash(2, 2, true)
	h.assign(2, ident.LostDirectory, h.tp("a", 0))
	if p := h.partition("a", 0); len(p.ELR) != 3 || !damagedIn(p, 2) {
		t.Fatal(show(p))
	}
	if code, _ := h.reassign(reassignRequest("a", 0, nil)); code != "INVALID_REPLICA_ASSIGNMENT" {
		t.Errorf("without 3 only 1 is whole: %s, %s", code, show(h.partition("a", 0)))
	}
}

// A damaged replica cuts its log when it is out of the ISR under a live leader, so it must not be eligible then.
func TestDamagedReplicaIsNotEligibleWhileSomebodyLeads(t *testing.T) {
	h := newHarness(t, testConfig())
	h.trio("2")
	h.fence(3, 2)
	h.unfence(2)
	h.want("a", 0, "leader 1 le 0 pe 2 isr [1] elr [2]")
	h.assign(2, ident.LostDirectory, h.tp("a", 0))
	h.want("a", 0, "leader 1 le 0 pe 3 isr [1]")
	h.fence(1)
	h.want("a", 0, "leader -1 le 1 pe 4 isr [] elr [1] last [1]")
}

// A directory that fails may have lost what was written to it and not flushed.
func TestReplicaInAFailedDirectoryIsNotEligible(t *testing.T) {
	h := newHarness(t, testConfig())
	h.trio("2")
	h.fence(3)
	h.heartbeat(2, func(r *kmsg.BrokerHeartbeatRequest) { r.WantFence, r.OfflineLogDirs = true, [][16]byte{dirOf(2)} })
	h.want("a", 0, "leader 1 le 0 pe 2 isr [1]")
}

// At level 0, as in a cluster that was made before there were eligible leader replicas, the last member stays in the ISR.
func TestAtLevel0TheLastMemberStaysInTheISR(t *testing.T) {
	h := newHarnessAtLevel0(t, testConfig())
	h.trio("2")
	h.fence(3, 2, 1)
	h.want("a", 0, "leader -1 le 1 pe 3 isr [1]")
	h.unfence(2, 3)
	h.want("a", 0, "leader -1 le 1 pe 3 isr [1]")
	h.crash(1, 2, false) // its restart is not told from one that lost nothing
	h.unfence(1)
	h.want("a", 0, "leader 1 le 2 pe 4 isr [1]")
	if _, set := h.committed.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get("min.insync.replicas"); set || h.committed.ELR() {
		t.Error("a new leader of an old log changed its level")
	}
}

func TestDamagedEligibleReplicaLeadsOnlyWhenNoWholeOneCanComeBack(t *testing.T) {
	for whole, want := range map[bool]ident.NodeID{true: 1, false: 2} {
		h := newHarness(t, testConfig())
		h.trio("2")
		h.fence(3, 2, 1)
		h.crash(2, 2, true)
		h.assign(2, ident.LostDirectory, h.tp("a", 0))
		h.unfence(2)
		if p := h.partition("a", 0); p.Leader != ident.NoNode {
			t.Fatalf("while 1 is away: %s", show(p))
		}
		h.crash(1, 2, whole)
		h.unfence(1)
		if p := h.partition("a", 0); p.Leader != want {
			t.Errorf("1 is back, whole: %v: %s", whole, show(p))
		}
	}
}

func TestReassignmentToAnOfflineReplicaCompletesAfterItsElection(t *testing.T) {
	h := newHarness(t, testConfig())
	h.trio("2")
	h.fence(3, 2, 1)
	h.reassign(reassignRequest("a", 0, []int32{1}))
	h.unfence(1)
	h.verify("a", 0)
	if p := h.partition("a", 0); p.Leader != 1 || len(p.Replicas) != 1 || p.Reassigning() || len(p.ELR) > 0 {
		t.Error(show(p))
	}
}
