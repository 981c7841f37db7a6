package partition

import (
	"context"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

const massChange = report.MassChange

// summarized are the reasons that a broker's failure or a rebalance causes on many Partitions. Possible data loss, corruption and problems
// with a spec always get an event of their own.
var summarized = []string{
	hwv1alpha1.EventISRShrunk, hwv1alpha1.EventISRExpanded, hwv1alpha1.EventISRFlapping, hwv1alpha1.EventISRSettled,
	hwv1alpha1.EventUnderMinISR, hwv1alpha1.EventMinISRRestored,
	hwv1alpha1.EventLeaderElected, hwv1alpha1.EventLeaderLost, hwv1alpha1.EventLeaderTooSlow,
	hwv1alpha1.EventReassignmentStarted, hwv1alpha1.EventReassignmentCompleted, hwv1alpha1.EventReassignmentCancelled, hwv1alpha1.EventReplicaRemoved,
	hwv1alpha1.EventPartitionCreated, hwv1alpha1.EventPartitionAdopted, hwv1alpha1.EventCompactionProblem,
	hwv1alpha1.EventTransactionOverdue, hwv1alpha1.EventTransactionResolved,
}

// writeEvents writes a Partition's events, except those that are summarized.
func (r *Reconciler) writeEvents(ctx context.Context, p *hwv1alpha1.Partition, events ...report.Event) error {
	return r.Events.Write(ctx, hwv1alpha1.KindPartition, p, r.summaries.Filter(p, events, time.Now())...)
}
