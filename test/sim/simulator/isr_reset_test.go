package simulator

import "testing"

// In this schedule, an in-sync follower's disk fails while it resets its log past the only record, which is deleted.
func TestAFailedResetPastDeletedRecordsIsNoLoss(t *testing.T) {
	if violation := RunISR(ISROptions{Seed: 152896440985356}).Violation; violation != "" {
		t.Error(violation)
	}
}
