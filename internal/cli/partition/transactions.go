package partition

import (
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// diagnoseTransaction uses the leader's view, so it also covers a partition that has no object.
func diagnoseTransaction(o *observed, r *Report) {
	leader := viewOf(o.views, r.Leader)
	if leader == nil || leader.Transaction == nil {
		return
	}
	open := leader.Transaction
	if open.Overdue == nil {
		r.Notes = append(r.Notes, fmt.Sprintf("Consumers with read_committed wait for the transaction that producer %d began at offset %d.", open.ProducerID, open.FirstOffset))
		return
	}
	remedy := "Check that __transaction_state and all partitions of the transaction accept writes. Its coordinator then ends it."
	if open.Overdue.Reason == hwv1alpha1.ReasonTransactionHanging {
		remedy = fmt.Sprintf("Abort the transaction: kubectl highwater transactions abort %s -r %s -n %s", r.Key, o.rs.Name, o.rs.Namespace)
	}
	r.add(fmt.Sprintf("A transaction is overdue (%s): %s.", open.Overdue.Reason, open.Overdue.Message), remedy)
}
