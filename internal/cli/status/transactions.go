package status

import (
	"fmt"
	"maps"
	"slices"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// overdueTransactions uses the leaders' own reports, which are current and include the partitions without an object.
func overdueTransactions(o *observed) string {
	count, first := 0, ""
	for _, broker := range slices.Sorted(maps.Keys(o.overdue)) {
		for _, r := range o.overdue[broker].Value.Replicas {
			if t := r.Transaction; t != nil && t.Overdue != nil {
				if count++; count == 1 {
					first = fmt.Sprintf("%s/%d (%s)", r.Topic, r.Index, t.Overdue.Reason)
				}
			}
		}
	}
	if count == 0 {
		return ""
	}
	return fmt.Sprintf("%s with an overdue transaction that blocks read_committed consumers, including %s. "+
		"To list them, run: kubectl highwater transactions hanging -r %s -n %s", session.Count(count, "partition"), first, o.rs.Name, o.rs.Namespace)
}

// uncheckedTransactions names the brokers that responded on their Kafka port, but not on their HTTP port.
func uncheckedTransactions(o *observed) string {
	ids := failedNodes(o.overdue)
	if len(ids) == 0 {
		return ""
	}
	return fmt.Sprintf("Cannot check %s (%s) for overdue transactions: %v.", session.Count(len(ids), "broker"), session.IDs(ids), o.overdue[ids[0]].Err)
}
