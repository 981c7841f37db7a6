//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// electionStep is how many preferred leaders one request elects, so that the status is written in between.
	electionStep = 500
	// electionPause is the time between two steps.
	electionPause = 10 * time.Millisecond
)

// awaitedLeaderships elects the next preferred leaders of a broker that has rejoined. It completes the sentence
// "waiting for ...", and is empty after the last step.
func (o *operator) awaitedLeaderships(ctx context.Context, broker ident.NodeID) string {
	awaited := fmt.Sprintf("broker %d to regain its preferred leaderships", broker)
	unelected, err := o.electStep(ctx, o.preferring(broker), o.past.unelected[broker])
	o.past.unelected[broker] = unelected
	switch {
	case err != nil:
		return awaited + ": " + lasting(err)
	case unelected > 0:
		return awaited
	}
	return ""
}

// electStep elects the preferred leaders of some of the partitions. before is its previous result, or 0 for the first step.
// It returns 0 after the last step, and otherwise schedules the next one.
func (o *operator) electStep(ctx context.Context, partitions []cluster.PartitionRef, before int) (unelected int, _ error) {
	step := partitions
	// The controller may decline an election. After a step without progress, one request for the rest ends the wait.
	if before == 0 || len(partitions) < before {
		step = partitions[:min(len(partitions), electionStep)]
	}
	if err := o.f.maintenance.ElectPreferred(ctx, step); err != nil {
		o.f.ops.recheckAfter(activePoll)
		return before, err
	}
	if len(step) == len(partitions) {
		return 0, nil
	}
	o.f.ops.recheckAfter(electionPause)
	return len(partitions), nil
}

// preferring returns the partitions that the broker should and can lead, but does not. A slow disk should lead none.
func (o *operator) preferring(broker ident.NodeID) (partitions []cluster.PartitionRef) {
	if _, slow := o.f.book.LeaderSlow(broker); slow {
		return nil
	}
	for _, r := range o.view.Hosted(broker) {
		if r.Replicas[0] == broker && r.Leader != broker && slices.Contains(r.ISR, broker) {
			partitions = append(partitions, refOf(r))
		}
	}
	return partitions
}
