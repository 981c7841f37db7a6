package plan

import (
	"fmt"

	"github.com/spf13/cobra"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/highwater-io/highwater/internal/cli/session"
)

type options struct {
	files      []string
	recursive  bool
	apply      applyOptions
	lose       []string
	replicaSet string
	format     session.Format
}

// Command returns the plan command.
func Command(s *session.Session) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "plan (-f FILE | [REPLICASET] --lose NODE|ZONE)",
		Short: "Show what a change or the loss of nodes would do",
		Long: `Show what a change or the loss of nodes would do, without changing anything.

With -f, the API server validates the ReplicaSets, Topics and Partitions in a dry run of kubectl apply. The operator's
reconcilers then run against a copy of the cluster. The output starts with what would be lost: records that are deleted,
lower durability, and access that is opened or cut. It then lists the pods that would be restarted, added or removed, the
replicas that would move, and what would block the change. The exit code is 4 if the change is rejected or blocked.

For a Mirror with spec.promotion, a broker reads the source's ACLs. The plan names each principal that can read or write a
promoted topic there, and could not with the ACLs and credentials that this cluster has now. The exit code is 4 if there
is one, or if the comparison could not run.

A tenant needs no permission on the ReplicaSet: the brokers report its limits and topics to its User. Whatever cannot
be checked that way blocks the plan with the reason NotChecked.

With --lose, the controller's election rules decide which partitions would go offline or below min ISR. The exit code
is 4 if there are any, or if the metadata quorum would lose its majority.`,
		Example: fmt.Sprintf(`  %[1]s plan -f replicaset.yaml
  kubectl kustomize overlays/prod | %[1]s plan -f - --server-side
  %[1]s plan --lose worker-3
  %[1]s plan --lose zone/eu-west-1a --lose logs-4`, s.Program),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: s.CompleteReplicaSet(),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				o.replicaSet = args[0]
			}
			if err := o.validate(cmd, s); err != nil {
				return err
			}
			if len(o.lose) > 0 {
				return runLoss(cmd.Context(), s, o)
			}
			return runChange(cmd.Context(), s, o)
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVarP(&o.files, "filename", "f", nil, "file or directory with manifests, or - for standard input; repeatable")
	flags.BoolVarP(&o.recursive, "recursive", "R", false, "read the subdirectories of -f too")
	flags.BoolVar(&o.apply.serverSide, "server-side", false, "plan a server-side apply")
	flags.StringVar(&o.apply.fieldManager, "field-manager", "kubectl", "field manager of the server-side apply")
	flags.BoolVar(&o.apply.force, "force-conflicts", false, "take over fields that other managers own in the server-side apply")
	flags.StringSliceVar(&o.lose, "lose", nil, "Kubernetes node, pod, node ID, or zone or rack to lose; repeatable. A prefix node/, pod/, id/ or zone/ selects the kind")
	o.format.AddFlag(cmd)
	utilruntime.Must(cmd.MarkFlagFilename("filename", "yaml", "yml", "json"))
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("lose", completeTargets(s)))
	return s.BindTenant(cmd)
}

func (o options) validate(cmd *cobra.Command, s *session.Session) error {
	switch {
	case (len(o.files) > 0) == (len(o.lose) > 0):
		return session.Usagef("pass either -f FILE or --lose NODE|ZONE")
	case len(o.files) > 0 && s.ReplicaSetFlag() != "":
		return session.Usagef("--replicaset does not apply to -f, because the manifests name their ReplicaSets; omit it")
	case len(o.files) > 0 && o.replicaSet != "":
		return session.Usagef("unexpected argument %q; pass each file with its own -f", o.replicaSet)
	case len(o.lose) > 0 && (o.recursive || o.apply.serverSide):
		return session.Usagef("--recursive and --server-side apply only to -f; omit them")
	case !o.apply.serverSide && (o.apply.force || cmd.Flags().Changed("field-manager")):
		return session.Usagef("--force-conflicts and --field-manager apply only to a server-side apply; add --server-side")
	}
	return nil
}
