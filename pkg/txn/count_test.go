package txn

import "testing"

func TestCountsFollowATransactionAcrossAFailover(t *testing.T) {
	h := newHarness(t)
	p := h.begin(TV2)
	equal(t, h.shard.Count(), Counts{IDs: 1, Open: 1})
	h.holdMarkers = true
	h.end(p, TV2, commit).ok()
	equal(t, h.shard.Count(), Counts{IDs: 1, Ending: 1})
	h.failover()
	equal(t, h.shard.Count(), Counts{IDs: 1, Ending: 1})
	h.holdMarkers = false
	h.drain()
	equal(t, h.shard.Count(), Counts{IDs: 1})
}
