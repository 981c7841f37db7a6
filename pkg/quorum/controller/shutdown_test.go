package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

func shutdown(r *kmsg.BrokerHeartbeatRequest) { r.WantShutdown = true }

// KAFKA-14292.
func TestControlledShutdownMovesLeadersAndWaitsUntilAllHaveHeard(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2, 3)
	h.create("a", []int32{1, 2, 3}, []int32{2, 1, 3})
	h.create("b", []int32{1})
	answer := h.heartbeat(1, shutdown)
	if got, want := kinds(h.log), "BROKER_REGISTRATION_CHANGE PARTITION_CHANGE PARTITION_CHANGE PARTITION_CHANGE"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if answer.ShouldShutdown || answer.IsFenced {
		t.Errorf("at once: %+v", answer)
	}
	target := int64(h.next - 1)
	h.want("a", 0, "leader 3 le 1 pe 1 isr [2 3]")
	h.want("a", 1, "leader 2 le 0 pe 1 isr [2 3]")
	h.want("b", 0, "leader -1 le 1 pe 1 isr [] elr [1] last [1]")
	// Others go on writing; the target stays where it was.
	at := func(id ident.NodeID, offset int64) {
		t.Helper()
		h.heartbeat(id, func(r *kmsg.BrokerHeartbeatRequest) { r.CurrentMetadataOffset = offset })
	}
	h.create("c", []int32{2, 3})
	at(2, target)
	at(3, target-1)
	if answer := h.heartbeat(1, shutdown); answer.ShouldShutdown {
		t.Error("3 has not heard of it")
	}
	h.create("d", []int32{2, 3})
	at(3, target)
	if answer := h.heartbeat(1, shutdown); !answer.ShouldShutdown || !answer.IsFenced {
		t.Errorf("all have heard of it: %+v", answer)
	}
	if got, want := kinds(h.log), "BROKER_REGISTRATION_CHANGE"; got != want || !h.broker(1).Fenced {
		t.Errorf("got %s, want %s", got, want)
	}
	if answer := h.heartbeat(1, shutdown); !answer.ShouldShutdown || len(h.log) != 0 {
		t.Errorf("asked again: %+v, %d records", answer, len(h.log))
	}
}

func TestControlledShutdownGoesOnUnderANewController(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2)
	h.create("a", []int32{1, 2})
	h.heartbeat(1, shutdown)
	h.c.Resign()
	h.next++
	h.lead(2)
	if answer := h.heartbeat(1, shutdown); answer.ShouldShutdown {
		t.Error("the new controller does not know what 2 has applied")
	}
	h.heartbeat(2, nil)
	if answer := h.heartbeat(1, shutdown); !answer.ShouldShutdown {
		t.Errorf("got %+v", answer)
	}
}

// Heartbeats may come by more than one connection, and an older one after a newer.
func TestLateHeartbeatTakesNoShutdownBack(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2)
	h.create("a", []int32{1, 2})
	h.heartbeat(1, shutdown)
	h.heartbeat(2, nil)
	if answer := h.heartbeat(1, shutdown); !answer.ShouldShutdown {
		t.Fatalf("got %+v", answer)
	}
	if answer := h.heartbeat(1, nil); !answer.IsFenced || !h.broker(1).Fenced {
		t.Errorf("a heartbeat from before has unfenced a broker that was let go: %+v", answer)
	}
	h.want("a", 0, "leader 2 le 1 pe 1 isr [2]")
	h.heartbeat(2, func(r *kmsg.BrokerHeartbeatRequest) { r.CurrentMetadataOffset = 0 })
	if got := h.c.sessions[2].metadataOffset; got == 0 {
		t.Error("a late heartbeat has taken back what its broker has applied")
	}
}

func TestWantFenceFencesAndWithShutdownStops(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2)
	h.create("a", []int32{1, 2})
	answer := h.heartbeat(1, func(r *kmsg.BrokerHeartbeatRequest) { r.WantFence = true })
	if !answer.IsFenced || answer.ShouldShutdown || !h.broker(1).Fenced {
		t.Errorf("got %+v", answer)
	}
	h.want("a", 0, "leader 2 le 1 pe 1 isr [2]")
	answer = h.heartbeat(2, func(r *kmsg.BrokerHeartbeatRequest) { r.WantFence, r.WantShutdown = true, true })
	if !answer.IsFenced || !answer.ShouldShutdown {
		t.Errorf("got %+v", answer)
	}
	h.want("a", 0, "leader -1 le 2 pe 2 isr [] elr [2] last [2]")
}
