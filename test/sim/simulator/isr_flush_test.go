package simulator

import "testing"

// TestFlushAlwaysSurvivesAnyPowerLoss: any number of machines lose what they have not flushed, one by one and all at
// once, and nothing that was acknowledged, committed or read is lost by it.
func TestFlushAlwaysSurvivesAnyPowerLoss(t *testing.T) { holdsOn(t, FlushAlways) }

// TestFlushAlwaysIsSwitchedWhileTheTopicIsUsed: what is committed once all nodes go by it survives the same.
func TestFlushAlwaysIsSwitchedWhileTheTopicIsUsed(t *testing.T) { holdsOn(t, FlushSwitched) }

func holdsOn(t *testing.T, disk DiskMode) {
	t.Helper()
	seeds := max(1, *isrSeeds/4)
	if sum := playISR(t, seeds, disk); sum.Acked == 0 || (disk == FlushAlways || seeds >= 100) && sum.Losses == 0 || disk == FlushSwitched && sum.Switches == 0 {
		t.Fatalf("the schedules prove nothing: %+v", sum)
	}
}
