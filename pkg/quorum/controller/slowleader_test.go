package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

func saySlow(r *kmsg.BrokerHeartbeatRequest) { SaySlow(r) }

// What a broker says of itself has to arrive.
func TestHeartbeatCarriesThatADiskIsSlow(t *testing.T) {
	for _, want := range []bool{false, true} {
		sent := kmsg.NewPtrBrokerHeartbeatRequest()
		sent.Version = 1
		sent.OfflineLogDirs = [][16]byte{dirOf(1)}
		if want {
			SaySlow(sent)
		}
		got := kmsg.NewPtrBrokerHeartbeatRequest()
		got.Version = 1
		if err := got.ReadFrom(sent.AppendTo(nil)); err != nil {
			t.Fatal(err)
		}
		if SaysSlow(got) != want || len(got.OfflineLogDirs) != 1 {
			t.Errorf("says slow %v and %v, want %v", SaysSlow(got), got.OfflineLogDirs, want)
		}
	}
}

func TestLeadersMoveAwayFromASlowBroker(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2, 3)
	h.create("t", []int32{1, 2, 3}, []int32{1, 3, 2}, []int32{2, 1, 3}, []int32{3, 1, 2})
	h.create("sole", []int32{1})
	h.heartbeat(1, saySlow)
	h.want("t", 0, "leader 2 le 1 pe 1 isr [1 2 3]")
	h.want("t", 1, "leader 3 le 1 pe 1 isr [1 3 2]")
	h.want("sole", 0, "leader 1 le 0 pe 0 isr [1]")
	h.want("t", 2, "leader 2 le 0 pe 0 isr [2 1 3]")

	// Who is slow as well, is fenced or shuts down gets none.
	h.heartbeat(2, saySlow)
	h.want("t", 0, "leader 3 le 2 pe 2 isr [1 2 3]")
	h.want("t", 2, "leader 3 le 1 pe 1 isr [2 1 3]")
	h.heartbeat(3, saySlow)
	h.want("t", 0, "leader 3 le 2 pe 2 isr [1 2 3]")

	// It is over a session after the last word of it.
	h.run(4*time.Second, 1, 2, 3)
	h.heartbeat(3, saySlow)
	h.want("t", 0, "leader 1 le 3 pe 3 isr [1 2 3]")
}

func TestSlowBrokerKeepsWhatNobodyElseMayLead(t *testing.T) {
	for name, edit := range map[string]func(*harness){
		"fenced":        func(h *harness) { h.heartbeat(2, func(r *kmsg.BrokerHeartbeatRequest) { r.WantFence = true }) },
		"shutting down": func(h *harness) { h.heartbeat(2, func(r *kmsg.BrokerHeartbeatRequest) { r.WantShutdown = true }) },
		"out of sync":   func(h *harness) { h.alter(h.proposal(1, h.tp("t", 0).Topic, 0, 1)) },
		"offline directory": func(h *harness) {
			h.heartbeat(2, func(r *kmsg.BrokerHeartbeatRequest) { r.OfflineLogDirs = [][16]byte{dirOf(2)} })
		},
	} {
		h := newHarness(t, testConfig())
		h.start(1, 2)
		h.create("t", []int32{1, 2})
		h.create("other", []int32{2, 1})
		edit(h)
		h.heartbeat(1, saySlow)
		if p := h.partition("t", 0); p.Leader != 1 {
			t.Errorf("%s: %s", name, show(p))
		}
	}
}

// The new leaders get their work by and by, and nothing else in the log is pushed aside.
func TestLeadersOfASlowBrokerMoveAHundredAtATime(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2)
	h.create("t", slices.Repeat([][]int32{{1, 2}}, 250)...)
	var moved []int
	for range 4 {
		h.heartbeat(1, saySlow)
		moved = append(moved, len(h.log))
	}
	if !slices.Equal(moved, []int{100, 100, 50, 0}) {
		t.Errorf("moved %v", moved)
	}
}

// The balancer gives nothing back while the disk is slow, under the next controller neither.
func TestPreferredLeaderThatIsSlowWaits(t *testing.T) {
	cfg := testConfig()
	cfg.BalanceInterval = 2 * time.Second
	h := newHarness(t, cfg)
	h.start(1, 2)
	h.create("t", []int32{1, 2})
	beat := func(d time.Duration, slow bool) {
		for end := h.now.Add(d); h.now < end; {
			h.now = h.now.Add(250 * time.Millisecond)
			h.heartbeat(2, nil)
			if slow {
				h.heartbeat(1, saySlow)
			} else {
				h.heartbeat(1, nil)
			}
			h.tick()
		}
	}
	leader := func() ident.NodeID { return h.partition("t", 0).Leader }
	beat(10*time.Second, true)
	if p := h.partition("t", 0); p.Leader != 2 || p.LeaderEpoch != 1 {
		t.Fatalf("%s", show(p))
	}
	h.c.Resign()
	h.lead(2)
	beat(10*time.Second, true)
	if p := h.partition("t", 0); p.Leader != 2 || p.LeaderEpoch != 1 {
		t.Fatalf("under the next controller: %s", show(p))
	}
	beat(10*time.Second, false)
	if leader() != 1 {
		t.Errorf("%d leads for good", leader())
	}
}
