package volumes

import (
	"testing"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
)

func TestAVoterWhosePVCWasRemovedCountsOnlyWhileItRuns(t *testing.T) {
	snap := fixture.Healthy()
	delete(snap.Claims, 1001)
	delete(snap.Claims, 1002)
	delete(snap.Pods, 1001)
	if majorityLost(snap) {
		t.Error("the majority is lost although 2 of 3 voters run")
	}
	delete(snap.Pods, 1002)
	if !majorityLost(snap) {
		t.Error("1 of 3 voters is a majority while the operator still follows it")
	}
}
