package partition

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// overdueReasons are the reasons of TransactionOverdue. Brokers report them under the same names.
var overdueReasons = []string{hwv1alpha1.ReasonTransactionHanging, hwv1alpha1.ReasonCoordinatorDelayed, hwv1alpha1.ReasonCoordinatorUnavailable}

const noOverdueText = "no in-sync replica reports an overdue transaction"

// setTransactionOverdue shows the report of the leader, or else of an in-sync follower.
// The condition stays True until the leader confirms that the transaction has
// ended. partition is nil if none is committed, or the metadata has not been read yet.
func setTransactionOverdue(c *report.Conditions, f facts, partition *metadata.Partition) {
	const condition = hwv1alpha1.PartitionTransactionOverdue
	c.Omit(condition)
	switch {
	case f.state.Image == nil && f.verdict.reason != hwv1alpha1.ReasonReplicaSetNotFound, partition != nil && partition.Leader == ident.NoNode:
		c.Keep(condition)
	case partition != nil:
		key, shown := f.key(), meta.FindStatusCondition(f.p.Status.Conditions, condition)
		switch t, found := overdueTransaction(f, partition); {
		case found:
			c.Set(condition, metav1.ConditionTrue, t.Reason, t.Message)
		case shown == nil:
		case shown.Status == metav1.ConditionTrue && !f.told.TransactionEnded(key, nodeapi.OverdueSince(shown.Message)):
			c.Keep(condition)
		default:
			c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNoOverdueTransaction, noOverdueText)
		}
	}
}

func overdueTransaction(f facts, partition *metadata.Partition) (nodeapi.OverdueTransaction, bool) {
	for _, broker := range append([]ident.NodeID{partition.Leader}, partition.ISR...) {
		if t, _ := f.told.Transaction(f.key(), broker); slices.Contains(overdueReasons, t.Reason) { // A newer broker may have others.
			return t, true
		}
	}
	return nodeapi.OverdueTransaction{}, false
}

// transactionEvents reports each change of TransactionOverdue. Their keys are like those of compactionEvent.
func transactionEvents(before, after *hwv1alpha1.PartitionStatus, resourceVersion string, add eventAdder) {
	was := meta.FindStatusCondition(before.Conditions, hwv1alpha1.PartitionTransactionOverdue)
	switch is := meta.FindStatusCondition(after.Conditions, hwv1alpha1.PartitionTransactionOverdue); {
	case is == nil || was != nil && was.Message == is.Message:
	case is.Status == metav1.ConditionTrue:
		add(hwv1alpha1.EventTransactionOverdue, true, resourceVersion+"/"+is.Reason, "%s: %s", is.Reason, is.Message)
	case was == nil || was.Status == metav1.ConditionTrue:
		add(hwv1alpha1.EventTransactionResolved, false, resourceVersion, noOverdueText)
	}
}
