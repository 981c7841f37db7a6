package operate

import (
	"fmt"

	"github.com/spf13/cobra"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

var restart = operation{
	name: "restart", verb: "restart",
	request: func(rs *hwv1alpha1.ReplicaSet, report *Report) error {
		report.RequestedAt.Time = NextTimestamp(rs.Spec.RestartedAt, report.RequestedAt.Time)
		rs.Spec.RestartedAt = new(report.RequestedAt)
		return nil
	},
	requested: func(rs *hwv1alpha1.ReplicaSet) bool { return rs.Spec.RestartedAt != nil },
	// The operator starts the rollout in the reconciliation that observes the request, provided that it knows the nodes.
	done: func(rs *hwv1alpha1.ReplicaSet) bool { return rs.Status.Rollout == nil && len(rs.Status.Nodes) > 0 },
}

// RestartCommand returns the restart command.
func RestartCommand(s *session.Session) *cobra.Command {
	return command(s, restart.name, func() (operation, error) { return restart, nil }, &cobra.Command{
		Short: "Restart all nodes with a rolling update",
		Long: `Restart all nodes of a ReplicaSet by setting spec.restartedAt. The operator stops a pod only while every partition
keeps its min ISR and the metadata quorum keeps its majority.`,
		Example: fmt.Sprintf(`  %[1]s restart --dry-run
  %[1]s restart logs --wait`, s.Program),
	})
}
