package operate

import (
	"fmt"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

var rebalance = operation{
	name:      "rebalance",
	requested: rebalanceRequest,
	patch:     `{"spec":{"rebalance":{"requestedAt":%q}}}`,
	done: func(rs *hwv1alpha1.ReplicaSet) bool {
		return rs.Status.Rebalance != nil && rs.Status.Rebalance.LastRequest.Equal(rebalanceRequest(rs))
	},
}

func rebalanceRequest(rs *hwv1alpha1.ReplicaSet) *metav1.Time {
	if rs.Spec.Rebalance == nil {
		return nil
	}
	return rs.Spec.Rebalance.RequestedAt
}

// RebalanceCommand returns the rebalance command.
func RebalanceCommand(s *session.Session) *cobra.Command {
	return rebalance.command(s, &cobra.Command{
		Short: "Even out replicas, bytes, leaders and traffic over the brokers",
		Long: `Rebalance a ReplicaSet by setting spec.rebalance.requestedAt. The operator spreads partitions over racks, and evens out
the brokers' replicas, bytes, preferred leaders and traffic within the limits of spec.reassignment.`,
		Example: fmt.Sprintf(`  %[1]s rebalance --dry-run
  %[1]s rebalance logs --wait --wait-timeout=6h`, s.Program),
	})
}
