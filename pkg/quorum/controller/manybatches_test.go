package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

// KAFKA-14204.
func TestBrokerWithMorePartitionsThanABatchHoldsIsFencedInSteps(t *testing.T) {
	cfg := testConfig()
	cfg.MaxRecords = 40
	h := newHarness(t, cfg)
	h.start(1, 2)
	for _, topic := range []string{"a", "b", "c"} {
		h.create(topic, slices.Repeat([][]int32{{1, 2}}, 30)...)
	}
	h.run(3*time.Second-1, 2)
	h.now++
	decisions := h.c.Tick(h.now)
	if len(decisions) < 3 {
		t.Fatalf("%d decisions", len(decisions))
	}
	for i, d := range decisions {
		if len(d.Records) > cfg.MaxRecords {
			t.Errorf("a decision of %d records", len(d.Records))
		}
		h.take(d)
		if i == 0 && !h.broker(1).Fenced {
			t.Error("it is not fenced first of all")
		}
	}
	for _, topic := range []string{"a", "b", "c"} {
		for i := range int32(30) {
			h.want(topic, i, "leader 2 le 1 pe 1 isr [2]")
		}
	}
	// Shutting down takes several decisions, and so does coming back to lead what nobody else can.
	for n := 0; !h.broker(2).Fenced; n++ {
		if n > 3 {
			t.Fatal("shutdown does not end")
		}
		h.heartbeat(2, shutdown)
		h.tick()
	}
	if n := len(h.c.appended.leaderless()); n != 90 {
		t.Fatalf("%d partitions without a leader", n)
	}
	h.register(h.restarted(2, 2))
	h.heartbeat(2, nil)
	if n := len(h.c.appended.leaderless()); n == 0 || h.c.NextDeadline() != h.now {
		t.Errorf("%d partitions without a leader are left, and the next deadline is in %s", n, h.c.NextDeadline().Sub(h.now))
	}
	h.tick()
	if n := len(h.c.appended.leaderless()); n != 0 {
		t.Errorf("%d partitions without a leader", n)
	}
}

func TestUnregisteringAndRegisteringGoInStepsToo(t *testing.T) {
	cfg := testConfig()
	cfg.MaxRecords = 40
	h := newHarness(t, cfg)
	h.start(1, 2)
	for _, topic := range []string{"a", "b"} {
		h.create(topic, slices.Repeat([][]int32{{1, 2}}, 30)...)
	}
	r := kmsg.NewPtrUnregisterBrokerRequest()
	r.BrokerID = 2
	h.take(h.c.UnregisterBroker(h.now, r))
	if _, ok := h.committed.Broker(2); ok || len(h.c.appended.inSyncOn(2)) == 0 {
		t.Fatal("want 2 unregistered and in some ISRs")
	}
	h.tick()
	h.want("b", 29, "leader 1 le 0 pe 1 isr [1]")
	if left := h.c.appended.inSyncOn(2); len(left) != 0 {
		t.Errorf("2 is still in %d ISRs", len(left))
	}
	h.now = h.now.Add(3 * time.Second)
	h.c.deadline = h.now
	if code := h.register(registration(1, 2)).ErrorCode; name(code) != "REQUEST_TIMED_OUT" {
		t.Error(name(code))
	}
	h.c.Resign() // a new leader finishes what the old one began
	h.next++
	h.lead(2)
	if code := h.register(registration(1, 2)).ErrorCode; code != 0 {
		t.Error(name(code))
	}
	for _, topic := range []string{"a", "b"} {
		for i := range int32(30) {
			if p := h.partition(topic, i); p.Leader != ident.NoNode || len(p.ISR)+len(p.ELR) != 0 || !slices.Equal(p.LastKnownELR, []ident.NodeID{1}) {
				t.Errorf("%s-%d is %s", topic, i, show(p))
			}
		}
	}
}

// A broker that has lost its page cache must not find itself the leader of a partition, or in its ISR, when it applies
// its registration. Where a batch can't hold all that follows from its return, it is registered after the last of them.
func TestReturnedBrokerIsRegisteredWhenItHasLeftAllISRs(t *testing.T) {
	for _, failover := range []bool{false, true} {
		cfg := testConfig()
		cfg.MaxRecords = 40
		h := newHarness(t, cfg)
		h.start(1, 2)
		topics := []string{"a", "b", "c"}
		for _, topic := range topics {
			h.create(topic, slices.Repeat([][]int32{{1, 2}}, 30)...)
		}
		old := h.broker(1).Epoch
		h.run(3*time.Second-1, 2)
		h.now++
		if code := h.register(registration(1, 2)).ErrorCode; name(code) != "REQUEST_TIMED_OUT" {
			t.Fatalf("got %s", name(code))
		}
		if b := h.broker(1); !b.Fenced || b.Epoch != old || h.c.NextDeadline() != h.now {
			t.Fatalf("after the first batch: %+v, next deadline in %s", b, h.c.NextDeadline().Sub(h.now))
		}
		if failover {
			h.c.Resign()
			h.next++
			if decisions, err := h.c.BecomeLeader(h.now, 2, h.committed, h.next, false); err != nil || len(decisions) != 0 {
				t.Fatal(decisions, err)
			}
			if code := h.register(registration(1, 2)).ErrorCode; name(code) != "REQUEST_TIMED_OUT" {
				t.Fatalf("a new controller: got %s", name(code))
			}
		}
		h.tick()
		if code := h.register(registration(1, 2)).ErrorCode; code != 0 {
			t.Fatalf("when all is settled: %s", name(code))
		}
		for _, topic := range topics {
			for i := range int32(30) {
				h.want(topic, i, "leader 2 le 1 pe 1 isr [2]")
			}
		}
		if answer := h.heartbeat(1, nil); answer.IsFenced {
			t.Fatal("it is not unfenced")
		}
	}
}
