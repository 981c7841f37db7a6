package txn

import (
	"testing"
	"time"
)

// KAFKA-8803
func TestATransactionCommitsAfterTheWallClockStepsBack(t *testing.T) {
	for _, version := range []Version{TV0, TV2} {
		for _, failover := range []bool{false, true} {
			h := newHarness(t)
			p := h.begin(version)
			if h.now.WallMillis -= time.Hour.Milliseconds(); failover {
				h.failover()
			}
			h.wantMarker(h.end(p, version, commit).ok(), commit, version, orders)
			h.wantState(completeCommit)
		}
	}
}
