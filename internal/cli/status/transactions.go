package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// reportedTransactions describes the overdue transactions that the operator last reported, or returns "".
func reportedTransactions(o *observed) string {
	if partitions := partitionsWith(o, hwv1alpha1.PartitionTransactionOverdue, metav1.ConditionTrue); partitions != "" {
		return "A transaction is overdue on " + partitions
	}
	return ""
}

// overdueTransactions prefers the brokers' own views, which are current and include all partitions.
func overdueTransactions(o *observed) string {
	if o.metadata == nil {
		return reportedTransactions(o)
	}
	blocked := o.overdue.Partitions
	if len(blocked) == 0 {
		return ""
	}
	first, reason := blocked[0], blocked[0].Overdue.Reason
	if len(first.Followers) > 0 {
		reason += ", only on followers: " + session.IDs(first.Followers)
	}
	return fmt.Sprintf("%s with an overdue transaction that blocks read_committed consumers, including %s (%s). "+
		"To list them, run: kubectl highwater transactions hanging -r %s -n %s", session.Count(len(blocked), "partition"), first.Key, reason, o.rs.Name, o.rs.Namespace)
}

// uncheckedTransactions names the brokers that reported their disk usage, but failed a request about transactions.
func uncheckedTransactions(o *observed) string {
	ids := slices.Sorted(maps.Keys(o.overdue.Errors))
	if len(ids) == 0 {
		return ""
	}
	cause := strings.TrimSuffix(o.overdue.Errors[ids[0]].Error(), ".") // Kafka's errors are sentences.
	return fmt.Sprintf("Cannot check %s (%s) for overdue transactions: %s.", session.Count(len(ids), "broker"), session.IDs(ids), cause)
}
