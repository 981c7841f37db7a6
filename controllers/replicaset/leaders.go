package replicaset

import (
	"context"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
)

// quickElections is the number of partitions up to which an election does not noticeably delay the status.
const quickElections = 200

// awaitedLeaderships elects a broker that has rejoined. It completes the sentence "waiting for ...", and is empty once that
// has succeeded. A large election waits for the next reconciliation, so that the status shows the recovery first.
func (o *operator) awaitedLeaderships(ctx context.Context, broker ident.NodeID) string {
	awaited, partitions := fmt.Sprintf("broker %d to regain its preferred leaderships", broker), o.preferring(broker)
	if len(partitions) > quickElections && !o.past.electionPostponed[broker] {
		o.past.electionPostponed[broker] = true
		return awaited
	}
	if err := o.f.maintenance.ElectPreferred(ctx, partitions); err != nil {
		return awaited + ": " + lasting(err)
	}
	delete(o.past.electionPostponed, broker)
	return ""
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
