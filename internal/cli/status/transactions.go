package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// overdueTransactions uses the brokers' own views, which are current and include the partitions without an object.
func overdueTransactions(o *observed) string {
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
