package partition

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
)

// adaptToTenant adds the problems that an administrator learns from the pods and the nodes' own ports, and replaces the
// remedies, which need access to those.
func adaptToTenant(o *observed, r *Report) {
	if err := o.views[r.Leader].Err; err != nil {
		r.add(fmt.Sprintf("The leader, broker %d, does not respond: %v.", r.Leader, err), "Check the leader.")
		if r.Writes.Accepted {
			r.Writes = Writes{Error: kerr.NetworkException.Message, Detail: "The leader does not respond to this client."}
		}
		if r.Health == partitionstate.Healthy {
			r.Health = partitionstate.WritesFailing
		}
	}
	if message := o.overdueTransaction(); message != "" {
		r.add(fmt.Sprintf("A transaction is overdue: %s.", message), "End the transaction.")
	}
	if len(r.Remedies) > 0 {
		r.Remedies = []string{fmt.Sprintf("If this lasts, have the cluster's administrator run: kubectl highwater partition %s -r %s -n %s", r.Key, o.rs.Name, o.rs.Namespace)}
	}
}

// overdueTransaction returns the operator's report on the partition, or "".
func (o *observed) overdueTransaction() string {
	if o.object != nil {
		if c := meta.FindStatusCondition(o.object.Status.Conditions, hwv1alpha1.PartitionTransactionOverdue); c != nil && c.Status == metav1.ConditionTrue {
			return c.Message
		}
	} else if entry := o.worstEntry(); entry != nil {
		for _, problem := range entry.Problems {
			if problem.Type == hwv1alpha1.PartitionTransactionOverdue {
				return problem.Message
			}
		}
	}
	return ""
}
