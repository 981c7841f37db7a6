package group

import (
	"slices"
	"testing"
	"time"
)

func TestReadersIncludeGroupsWithoutOffsetsOrMembers(t *testing.T) {
	for name, read := range map[string]func(*harness){
		"classic members":  func(h *harness) { h.stableClassic() },
		"consumer members": func(h *harness) { h.stableConsumers() },
		"only offsets":     func(h *harness) { h.commit("", -1, 7).ok() },
		"a share member":   func(h *harness) { h.shareHeartbeat("a", 0, orders.Name).ok() },
		"a start offset":   func(h *harness) { h.resetShare(7).ok() },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t)
			read(h)
			if got := slices.Collect(h.shard.Readers(orders.Name)); !slices.Equal(got, []string{testGroup}) {
				t.Errorf("the topic has the readers %q", got)
			}
			if got := slices.Collect(h.shard.Readers("other")); got != nil {
				t.Errorf("another topic has the readers %q", got)
			}
		})
	}
}

func TestGroupWithAnUnresolvedRegexMayReadAnyTopic(t *testing.T) {
	h := newHarness(t)
	h.tenants.spend("User:a", h.now.Monotonic, int(stepBurst/stepTime))
	a := h.regexConsumer("a", "ord.*")
	a.heartbeat("epoch 1:")
	expectEqual(t, "readers before the match", len(slices.Collect(h.shard.Readers(orders.Name))), 1)
	h.advance(time.Second)
	a.heartbeat("epoch 2: orders[0 1 2 3]")
	expectEqual(t, "readers of another topic", len(slices.Collect(h.shard.Readers(payments.Name))), 0)
}
