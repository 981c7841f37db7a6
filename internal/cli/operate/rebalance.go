package operate

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

var rebalance = operation{
	name: "rebalance", verb: "rebalance",
	request: func(rs *hwv1alpha1.ReplicaSet, report *Report) error {
		report.RequestedAt.Time = NextTimestamp(rebalanceRequest(rs), report.RequestedAt.Time)
		rs.Spec.Rebalance = cmp.Or(rs.Spec.Rebalance, &hwv1alpha1.RebalanceSpec{})
		rs.Spec.Rebalance.RequestedAt = new(report.RequestedAt)
		return nil
	},
	requested: func(rs *hwv1alpha1.ReplicaSet) bool { return rebalanceRequest(rs) != nil },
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
	var r removal
	selected := func() (operation, error) {
		switch {
		case len(r.brokers) > 0:
			return r.operation(), nil
		case r.replace:
			return operation{}, session.Usagef("--replace applies only to --remove-broker; add that flag")
		}
		return rebalance, nil
	}
	cmd := command(s, rebalance.name, selected, &cobra.Command{
		Short: "Even out the load of the brokers, or remove a chosen broker",
		Long: `Rebalance a ReplicaSet by setting spec.rebalance.requestedAt. The operator spreads partitions over racks, and evens out
the brokers' replicas, bytes, preferred leaders and traffic within the limits of spec.reassignment.

--remove-broker instead adds a broker to spec.removedBrokers and lowers spec.replicas. The operator moves its replicas to
the others, and then stops it. Its PVC follows spec.storage.retention. With --replace, a new broker starts first; to retire
a zone, cordon its Nodes beforehand. A broker stays, and the exit code is 4, if a Partition's assignment or a replication
factor needs it, or if it would leave a single rack. status lists the brokers with their racks.`,
		Example: fmt.Sprintf(`  %[1]s rebalance --dry-run
  %[1]s rebalance logs --wait --wait-timeout=6h
  %[1]s rebalance logs --remove-broker=1 --dry-run
  %[1]s rebalance logs --remove-broker=1,4 --replace --wait`, s.Program),
	})
	cmd.Flags().Int32SliceVar(&r.brokers, "remove-broker", nil, "empty and remove the brokers with these `IDs`")
	cmd.Flags().BoolVar(&r.replace, "replace", false, "add a new broker for each removed one")
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("remove-broker", completeBrokers(s)))
	return cmd
}
