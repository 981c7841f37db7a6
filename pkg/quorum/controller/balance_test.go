package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

// A node that led thousands of partitions comes back: each round moves a thousand leaders at most, with a pause in
// between, and none more than once.
func TestARoundOfBalancingMovesAThousandLeadersAtMost(t *testing.T) {
	cfg := testConfig()
	cfg.BalanceInterval = time.Minute
	h := newHarness(t, cfg)
	h.start(1, 2)
	const partitions = 2300
	id := h.create("t", slices.Repeat([][]int32{{1, 2}}, partitions)...)
	h.heartbeat(1, func(r *kmsg.BrokerHeartbeatRequest) { r.WantFence = true })
	h.tick()
	h.heartbeat(1, nil)
	all := h.proposal(2, id, 0, 2, 1)
	for index := int32(1); index < partitions; index++ {
		all.Topics[0].Partitions = append(all.Topics[0].Partitions, h.proposal(2, id, index, 2, 1).Topics[0].Partitions...)
	}
	h.alter(all)
	led := func() (n int) {
		for index := range int32(partitions) {
			if h.partition("t", index).Leader == 1 {
				n++
			}
		}
		return n
	}
	if n := led(); n != 0 {
		t.Fatalf("%d leaders moved before their time", n)
	}
	var rounds []int
	last := ident.Instant(0)
	for led() < partitions {
		h.heartbeat(1, nil)
		h.heartbeat(2, nil)
		h.now = max(h.now+1, min(h.c.NextDeadline(), h.now.Add(time.Second)))
		before := led()
		for _, d := range h.c.Tick(h.now) {
			h.take(d)
		}
		moved := led() - before
		if moved == 0 {
			continue
		}
		if len(rounds) > 0 && h.now.Sub(last) < h.c.cfg.MaxIdleInterval {
			t.Errorf("round %d began %s after the one before", len(rounds)+1, h.now.Sub(last))
		}
		last = h.now
		rounds = append(rounds, moved)
	}
	if !slices.Equal(rounds, []int{1000, 1000, 300}) {
		t.Errorf("rounds of %v leaders", rounds)
	}
	for index := range int32(partitions) {
		if epoch := h.partition("t", index).LeaderEpoch; epoch != 2 {
			t.Fatalf("partition %d has leader epoch %d", index, epoch)
		}
	}
}

func TestBalancingSkipsABrokerThatHasJustRegistered(t *testing.T) {
	cfg := testConfig()
	cfg.BalanceInterval = 5 * time.Minute
	h := newHarness(t, cfg)
	h.start(1, 2)
	id := h.create("t", []int32{1, 2})
	h.run(cfg.BalanceInterval-10*time.Second, 2)
	if code := h.register(registration(1, 2)).ErrorCode; code != 0 {
		t.Fatal(name(code))
	}
	h.heartbeat(1, nil)
	if code := h.alter(h.proposal(2, id, 0, 2, 1)).ErrorCode; code != 0 {
		t.Fatal(name(code))
	}
	h.run(20*time.Second, 1, 2)
	if leader := h.partition("t", 0).Leader; leader != 2 {
		t.Errorf("broker %d leads 20 s after broker 1 registered, want 2", leader)
	}
	h.run(cfg.BalanceInterval, 1, 2)
	if leader := h.partition("t", 0).Leader; leader != 1 {
		t.Errorf("broker %d leads after the next round, want 1", leader)
	}
}

func TestOnlyBalancingSkipsAGatedBroker(t *testing.T) {
	cfg := testConfig()
	cfg.BalanceInterval = time.Minute
	for cause, elect := range map[string]func(*harness){
		"its gate opened": func(h *harness) {
			h.c.SetGatedBrokers(nil)
			h.run(cfg.BalanceInterval, 1, 2)
		},
		"a requested election": func(h *harness) { h.elect(electRequest(preferredElection, "t", 0)) },
		"the leader failed":    func(h *harness) { h.run(10*time.Second, 1) },
	} {
		h := newHarness(t, cfg)
		h.start(1, 2)
		id := h.create("t", []int32{1, 2})
		h.run(10*time.Second, 2)
		h.c.SetGatedBrokers([]ident.NodeID{1})
		h.heartbeat(1, nil)
		if code := h.alter(h.proposal(2, id, 0, 2, 1)).ErrorCode; code != 0 {
			t.Fatal(name(code))
		}
		h.run(3*cfg.BalanceInterval, 1, 2)
		if leader := h.partition("t", 0).Leader; leader != 2 {
			t.Fatalf("broker %d leads while broker 1 is gated, want 2", leader)
		}
		elect(h)
		if leader := h.partition("t", 0).Leader; leader != 1 {
			t.Errorf("broker %d leads after %s, want 1", leader, cause)
		}
	}
}
