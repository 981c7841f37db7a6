package topicplan

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// compactionReasons are the reasons of Compacted=False, most severe first. Brokers report them under the same names.
var compactionReasons = []string{
	hwv1alpha1.ReasonCompactionFailed, hwv1alpha1.ReasonCompactionNoRoom,
	hwv1alpha1.ReasonCompactionOverdue, hwv1alpha1.ReasonTombstonesHeld,
}

// setCompacted shows the most severe problem of any replica; of equal ones, that of the lowest broker ID.
func setCompacted(c *report.Conditions, o Observed) {
	const condition = hwv1alpha1.PartitionCompacted
	if !isCompacted(o.State.Image, o.Topic.Name) {
		c.Omit(condition)
		return
	}
	c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonNoCompactionProblem, "no broker reports a compaction problem")
	worst := len(compactionReasons)
	for _, id := range slices.Sorted(slices.Values(o.Partition.Replicas)) {
		if shown, found := shownCompaction(o, id); found {
			o.Reports.RestoreCompaction(id, shown)
		}
		problem, found := o.Reports.Compaction(o.key(), id)
		severity := slices.Index(compactionReasons, problem.Reason) // -1 for a reason of a newer broker
		if problem.Reason == hwv1alpha1.ReasonTombstonesHeld && id != o.Partition.Leader {
			continue // a former leader that is down cannot withdraw its report
		}
		if found && severity >= 0 && severity < worst && slices.Contains(o.Partition.Replicas, problem.Replica) {
			worst = severity
			c.Set(condition, metav1.ConditionFalse, problem.Reason, compactionPrefix(id)+problem.Message)
		}
	}
}

func isCompacted(image *metadata.Image, topic string) bool {
	values, _ := suspension.Values(nil, topicconfig.In(image, topic)) // An invalid value counts as unset.
	return values.Compact
}

// compactionPrefix starts the message of Compacted=False. It is the only record of the broker that survives a restart of
// the operator.
func compactionPrefix(id ident.NodeID) string { return fmt.Sprintf("broker %d: ", id) }

// shownCompaction returns the problem in the current status, if this broker reported it.
func shownCompaction(o Observed, id ident.NodeID) (nodeapi.CompactionProblem, bool) {
	c := meta.FindStatusCondition(o.Previous.Conditions, hwv1alpha1.PartitionCompacted)
	if c == nil || c.Status != metav1.ConditionFalse {
		return nodeapi.CompactionProblem{}, false
	}
	message, found := strings.CutPrefix(c.Message, compactionPrefix(id))
	key := o.key()
	return nodeapi.CompactionProblem{TopicID: key.Topic, Index: key.Index, Reason: c.Reason, Replica: id, Message: message}, found
}

// overdueReasons are the reasons of TransactionOverdue. Brokers report them under the same names.
var overdueReasons = []string{hwv1alpha1.ReasonTransactionHanging, hwv1alpha1.ReasonCoordinatorDelayed, hwv1alpha1.ReasonCoordinatorUnavailable}

// NoOverdueText is the message of TransactionOverdue=False.
const NoOverdueText = "no in-sync replica reports an overdue transaction"

// setTransactionOverdue shows the report of the leader, or else of an in-sync follower. The condition stays True until the
// leader confirms that the transaction has ended.
func setTransactionOverdue(c *report.Conditions, o Observed) {
	const condition = hwv1alpha1.PartitionTransactionOverdue
	c.Omit(condition)
	shown := meta.FindStatusCondition(o.Previous.Conditions, condition)
	switch t, found := overdueTransaction(o); {
	case o.Partition.Leader == ident.NoNode:
		c.Keep(condition)
	case found:
		c.Set(condition, metav1.ConditionTrue, t.Reason, t.Message)
	case shown == nil:
	case shown.Status == metav1.ConditionTrue && !o.Reports.TransactionEnded(o.key(), nodeapi.OverdueSince(shown.Message)):
		c.Keep(condition)
	default:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNoOverdueTransaction, NoOverdueText)
	}
}

func overdueTransaction(o Observed) (nodeapi.OverdueTransaction, bool) {
	for _, broker := range append([]ident.NodeID{o.Partition.Leader}, o.Partition.ISR...) {
		if t, _ := o.Reports.Transaction(o.key(), broker); slices.Contains(overdueReasons, t.Reason) { // A newer broker may have others.
			return t, true
		}
	}
	return nodeapi.OverdueTransaction{}, false
}

// setUploadsCurrent shows the leader's report, and keeps the previous one until a new leader has reported. Nothing is
// uploaded without a leader, so only a problem is kept then.
func setUploadsCurrent(c *report.Conditions, o Observed) {
	const condition = hwv1alpha1.PartitionUploadsCurrent
	c.Omit(condition)
	entry, reported := o.Reports.Tiering(o.Partition.Leader).Of(o.key(), o.Partition)
	uploaded := o.BackedUp || apiview.Tiered(o.State.Image, o.Topic.Name)
	switch {
	case !reported && uploaded:
		if o.Partition.Leader >= 0 || meta.IsStatusConditionFalse(o.Previous.Conditions, condition) {
			c.Keep(condition)
		}
	case entry.Behind != nil:
		reason, prefix, text := entry.Behind.Reason, fmt.Sprintf("broker %d: ", o.Partition.Leader), entry.Behind.Message
		if o.Tenant {
			text = tenants.TieringText(*entry.Behind)
		}
		if !slices.Contains(hwv1alpha1.ConditionTable, hwv1alpha1.ConditionRow{Kind: hwv1alpha1.KindPartition, Type: condition, Status: metav1.ConditionFalse, Reason: reason}) {
			reason, text = hwv1alpha1.ReasonBacklog, reason+": "+text // A later release has chosen it.
		}
		// The details change with most reports, and an outage affects thousands of Partitions.
		if before := meta.FindStatusCondition(o.Previous.Conditions, condition); before != nil && before.Reason == reason && strings.HasPrefix(before.Message, prefix) {
			c.Keep(condition)
		} else {
			c.Set(condition, metav1.ConditionFalse, reason, prefix+text)
		}
	case uploaded:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonUpToDate, "no upload is overdue")
	}
}
