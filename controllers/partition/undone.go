package partition

import (
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// undoneShrinkEvents reports the replicas that left the ISR and rejoined it between two statuses, and returns them. Only
// the metadata log shows those exits.
func undoneShrinkEvents(before, after *hwv1alpha1.PartitionStatus, f *facts, add eventAdder) (rejoined []int32) {
	exits := slices.DeleteFunc(f.unreportedExits(after), func(exit metadata.ISRExit) bool {
		r := topicplan.ReplicaOf(after.Replicas, int32(exit.Replica))
		return r == nil || !topicplan.InSync(r.State) || r.Flapping != nil
	})
	var left []string
	for i, exit := range exits {
		rejoined = append(rejoined, int32(exit.Replica))
		left = append(left, fmt.Sprintf("broker %d left%s", exit.Replica, why(f.atExit(exit))))
		if i+1 == len(exits) || exits[i+1].PartitionEpoch != exit.PartitionEpoch {
			// If shrinkEvent reported this change alone before a status write failed, the same key avoids a repeat.
			add(hwv1alpha1.EventISRShrunk, true, fmt.Sprint(exit.PartitionEpoch), "ISR was [%s]: %s", brokerlist.Text(exit.ISR), strings.Join(left, "; "))
			left = nil
		}
	}
	return rejoined
}

// undoneViolationEvents reports that an exit put the partition below min ISR, if neither status shows it.
func undoneViolationEvents(before, after *hwv1alpha1.PartitionStatus, f *facts, add eventAdder) {
	minISR := *after.MinInSyncReplicas
	// If min ISR has changed, it is unknown which value applied at the time.
	if underMinISR(before) || underMinISR(after) || before.MinInSyncReplicas == nil || *before.MinInSyncReplicas != minISR {
		return
	}
	exits := f.unreportedExits(after)
	if i := slices.IndexFunc(exits, func(exit metadata.ISRExit) bool { return len(exit.ISR) < int(minISR) }); i >= 0 {
		add(hwv1alpha1.EventUnderMinISR, true, fmt.Sprint(exits[i].PartitionEpoch),
			"ISR was [%s] and minInSyncReplicas is %d: writes with acks=all were rejected", brokerlist.Text(exits[i].ISR), minISR)
		minISRRestoredEvent(after, add)
	}
}

func (f facts) unreportedExits(after *hwv1alpha1.PartitionStatus) []metadata.ISRExit {
	observed := f.observed(f.committed())
	return slices.DeleteFunc(f.state.Exits.Until(f.key(), *after.PartitionEpoch), func(exit metadata.ISRExit) bool { return !observed.Unreported(exit) })
}

// atExit returns the reason and the lag of an exit, as far as the metadata log and the leader have reported them.
func (f facts) atExit(exit metadata.ISRExit) (r hwv1alpha1.ReplicaStatus) {
	if fact, found := f.told.Shrink(f.key(), exit.Replica, exit.PartitionEpoch-1, exit.PartitionEpoch); found {
		topicplan.SetLag(&r, fact)
	} else {
		r.Reason = topicplan.ExitReason(exit)
	}
	return r
}
