package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/highwater-io/highwater/internal/buildinfo"
	"github.com/highwater-io/highwater/internal/cli/access"
	"github.com/highwater-io/highwater/internal/cli/activity"
	"github.com/highwater-io/highwater/internal/cli/audit"
	"github.com/highwater-io/highwater/internal/cli/backup"
	"github.com/highwater-io/highwater/internal/cli/deadletters"
	"github.com/highwater-io/highwater/internal/cli/groups"
	"github.com/highwater-io/highwater/internal/cli/importer"
	"github.com/highwater-io/highwater/internal/cli/mirror"
	"github.com/highwater-io/highwater/internal/cli/operate"
	"github.com/highwater-io/highwater/internal/cli/partition"
	"github.com/highwater-io/highwater/internal/cli/plan"
	"github.com/highwater-io/highwater/internal/cli/records"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/cli/status"
	"github.com/highwater-io/highwater/internal/cli/transactions"
	"github.com/highwater-io/highwater/internal/cli/ui"
)

// rootCommand has the commands that need no Kubernetes cluster.
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "highwater",
		Short: "Kafka-compatible replicated logs as Kubernetes resources",
		Long: `Inspect and operate Highwater clusters. The commands need only a kubeconfig: they reach the nodes through the API server.

Exit codes: 0 success, 1 error, 2 invalid usage, 4 the command ran and found a problem.`,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.AddCommand(devCommand(), versionCommand())
	return root
}

func addClusterCommands(root *cobra.Command, s *session.Session) {
	root.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: s.Program}
	root.SetIn(s.In)
	root.SetOut(s.Out)
	root.SetErr(s.ErrOut)
	group := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, cmd := range commands {
			cmd.GroupID = title
		}
		root.AddCommand(commands...)
	}
	group("Inspection", status.Command(s), ui.Command(s), partition.Command(s), activity.TopCommand(s), activity.ClientsCommand(s), access.Command(s), audit.Command(s))
	group("Operations", plan.Command(s), operate.RestartCommand(s), operate.RebalanceCommand(s), operate.RotateCommand(s),
		partition.ElectCommand(s), partition.AcceptLossCommand(s), backup.Command(s))
	queues := groups.QueuesCommand(s)
	queues.AddCommand(deadletters.ListCommand(s, queues.ValidArgsFunction), deadletters.RedriveCommand(s, queues.ValidArgsFunction))
	group("Topics and records", groups.Command(s), queues, transactions.Command(s), mirror.Command(s),
		records.ProduceCommand(s), records.ConsumeCommand(s), importer.Command(s))

	root.AddCommand(optionsCommand(s))
}

func optionsCommand(s *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "options",
		Short: "List kubectl's connection flags, which all cluster commands accept",
		Args:  cobra.NoArgs,
		Run:   func(*cobra.Command, []string) { fmt.Fprint(s.Out, s.KubeFlags().FlagUsages()) },
	}
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  cobra.NoArgs,
		Run:   func(cmd *cobra.Command, _ []string) { fmt.Fprintln(cmd.OutOrStdout(), buildinfo.Version) },
	}
}
