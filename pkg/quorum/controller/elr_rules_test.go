package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

// As long as somebody is known to hold all that is committed, who led last waits for it: it may lack records.
func TestLastKnownLeaderWaitsForWhoIsEligible(t *testing.T) {
	h := newHarness(t, testConfig())
	h.trio("2")
	h.fence(3, 2, 1)
	h.crash(1, 2, false)
	h.unfence(1)
	h.want("a", 0, "leader -1 le 1 pe 4 isr [] elr [2] last [1]")
	h.unfence(2)
	h.want("a", 0, "leader 2 le 2 pe 5 isr [2]")
}

// It may be damaged: it is all there is.
func TestDamagedLastKnownLeaderLeads(t *testing.T) {
	h := newHarness(t, testConfig())
	h.trio("2")
	h.fence(3, 2)
	h.assign(1, ident.LostDirectory, h.tp("a", 0))
	h.fence(1)
	h.crash(2, 2, false)
	h.crash(1, 2, false)
	h.want("a", 0, "leader -1 le 1 pe 6 isr [] last [1]")
	h.unfence(2, 1)
	h.want("a", 0, "leader 1 le 2 pe 7 isr [1] recovering")
}

// The ISR is not all that a failed directory is taken out of.
func TestEligibleReplicaInAFailedDirectoryIsEligibleNoMore(t *testing.T) {
	h := newHarness(t, testConfig())
	h.trio("2")
	h.fence(3, 2)
	h.want("a", 0, "leader 1 le 0 pe 2 isr [1] elr [2]")
	h.heartbeat(2, func(r *kmsg.BrokerHeartbeatRequest) { r.WantFence, r.OfflineLogDirs = true, [][16]byte{dirOf(2)} })
	h.want("a", 0, "leader 1 le 0 pe 3 isr [1]")
}

// What a batch has no room for is settled by the same rule: who is not registered any more may come back with anything.
func TestUnregisteredBrokerIsEligibleForNothingInAnyBatch(t *testing.T) {
	cfg := testConfig()
	cfg.MaxRecords = 40
	h := newHarness(t, cfg)
	h.start(1, 2)
	topics := []string{"a", "b", "c"}
	for _, topic := range topics {
		var partitions [][]int32
		for range 30 {
			partitions = append(partitions, []int32{1, 2})
		}
		h.createTopics(createRequest(manualWith(topic, "min.insync.replicas", "2", partitions...)))
	}
	r := kmsg.NewPtrUnregisterBrokerRequest()
	r.BrokerID = 2
	h.take(h.c.UnregisterBroker(h.now, r))
	if left := len(h.c.appended.electableOn(2)); left == 0 {
		t.Fatal("one batch had room for all of it")
	}
	h.tick()
	if left := h.c.appended.electableOn(2); len(left) != 0 {
		t.Errorf("it is in sync, or eligible, for %d partitions still", len(left))
	}
}

// A reassignment that is taken back drops replicas that may be all that could lead.
func TestCancelOfALeaderlessPartitionKeepsWhoCanBringItBack(t *testing.T) {
	for what, c := range map[string]struct {
		lead4  bool           // who is added led last
		forget []ident.NodeID // lost their page caches
		code   string
		want   string
	}{
		"one of two who are eligible stays":   {true, nil, "INVALID_REPLICA_ASSIGNMENT", "leader -1 le 2 pe 5 isr [] elr [1 4] last [4] replicas [1 2 3 4] adding [3 4] removing []"},
		"only who leaves is eligible":         {false, []ident.NodeID{1}, "INVALID_REPLICA_ASSIGNMENT", "leader -1 le 1 pe 6 isr [] elr [4] last [1] replicas [1 2 3 4] adding [3 4] removing []"},
		"who leaves led last, nobody has all": {true, []ident.NodeID{1, 4}, "INVALID_REPLICA_ASSIGNMENT", "leader -1 le 2 pe 7 isr [] last [4] replicas [1 2 3 4] adding [3 4] removing []"},
		"who stays led last, nobody has all":  {false, []ident.NodeID{1, 4}, "NONE", "leader -1 le 2 pe 8 isr [] last [1]"},
	} {
		t.Run(what, func(t *testing.T) {
			h := newHarness(t, testConfig())
			h.start(1, 2, 3, 4)
			id := h.createTopics(createRequest(manualWith("a", "min.insync.replicas", "2", []int32{1, 2})))[0].TopicID
			h.reassign(reassignRequest("a", 0, []int32{1, 2, 3, 4}))
			h.alter(h.proposal(1, id, 0, 1, 2, 4))
			h.fence(2)
			if c.lead4 {
				h.fence(1, 4)
			} else {
				h.fence(4, 1)
			}
			for _, id := range c.forget {
				h.crash(id, 2, false)
			}
			if code, message := h.reassign(reassignRequest("a", 0, nil)); code != c.code {
				t.Errorf("%s %q, want %s", code, message, c.code)
			}
			h.want("a", 0, c.want)
		})
	}
}

// What is added and has nothing yet may go at any time.
func TestCancelOfALeaderlessPartitionThatHasAddedNothing(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2, 3)
	h.createTopics(createRequest(manualWith("a", "min.insync.replicas", "2", []int32{1, 2})))
	h.reassign(reassignRequest("a", 0, []int32{1, 2, 3}))
	h.fence(2, 1)
	if code, message := h.reassign(reassignRequest("a", 0, nil)); code != "NONE" {
		t.Errorf("%s %q", code, message)
	}
	h.want("a", 0, "leader -1 le 2 pe 4 isr [] elr [1 2] last [1]")
}
