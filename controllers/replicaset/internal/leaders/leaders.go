package leaders

import (
	"context"
	"slices"
	"time"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// StepSize is how many preferred leaders one request elects, so that the status is written in between.
	StepSize = 500
	// StepPause is the time between two steps.
	StepPause = 10 * time.Millisecond
)

// ElectStep elects the preferred leaders of some of the partitions. before is its previous result, or 0 for the first step.
// It returns 0 after the last step, and otherwise schedules the next one.
func ElectStep(ctx context.Context, notes *findings.Log, maintenance cluster.Maintenance, partitions []cluster.PartitionRef, before int) (unelected int, _ error) {
	step := partitions
	// The controller may decline an election. After a step without progress, one request for the rest ends the wait.
	if before == 0 || len(partitions) < before {
		step = partitions[:min(len(partitions), StepSize)]
	}
	if err := maintenance.ElectPreferred(ctx, step); err != nil {
		notes.RecheckAfter(findings.ActivePoll)
		return before, err
	}
	if len(step) == len(partitions) {
		return 0, nil
	}
	notes.RecheckAfter(StepPause)
	return len(partitions), nil
}

// Preferring returns the partitions that the broker should and can lead, but does not. A slow disk should lead none.
func Preferring(snap observed.Snapshot, view *gate.Gate, broker ident.NodeID) (partitions []cluster.PartitionRef) {
	if _, slow := snap.Book.LeaderSlow(broker); slow {
		return nil
	}
	for _, r := range view.Hosted(broker) {
		if r.Replicas[0] == broker && r.Leader != broker && slices.Contains(r.ISR, broker) {
			partitions = append(partitions, observed.RefOf(r))
		}
	}
	return partitions
}
