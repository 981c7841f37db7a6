package groups

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// kind is a kind of group, and the command that shows it.
type kind struct{ noun, command string }

var (
	consumerGroups = kind{"consumer group", "groups"}
	shareGroups    = kind{"share group", "queues"}
)

func kindOf(g kadm.ListedGroup) kind {
	if g.GroupType == session.ShareGroupType {
		return shareGroups
	}
	return consumerGroups
}

// request is one invocation of either command.
type request struct {
	*session.Session
	cluster *session.Cluster
	kind    kind
	// names has the group to show, or is empty for a list.
	names  []string
	format session.Format
}

// bind adds the argument, the flags, the subcommands and run to cmd.
func (k kind) bind(
	s *session.Session, run func(context.Context, request, *kgo.Client) error, cmd *cobra.Command,
) *cobra.Command {
	var format session.Format
	format.AddFlag(cmd)
	cmd.Args = cobra.MaximumNArgs(1)
	cmd.ValidArgsFunction = k.completeName(s)
	cmd.AddCommand(k.resetCommand(s), k.deleteCommand(s))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, cancel := s.WithTimeout(cmd.Context())
		defer cancel()
		return s.WithKafka(ctx, func(c *session.Cluster, client *kgo.Client) error {
			return run(ctx, request{s, c, k, args, format}, client)
		})
	}
	return s.BindClient(cmd)
}

func (k kind) completeName(s *session.Session) cobra.CompletionFunc {
	return session.FirstArg(s.Complete(func(ctx context.Context) (names []string, err error) {
		err = s.WithKafka(ctx, func(_ *session.Cluster, client *kgo.Client) error {
			listed, err := kadm.NewClient(client).ListGroups(ctx)
			maps.DeleteFunc(listed, func(_ string, g kadm.ListedGroup) bool { return kindOf(g) != k })
			names = listed.Groups()
			return err
		})
		return names, err
	}))
}

// notFound explains why the named group is not in l.
func (r request) notFound(l *listing) error {
	switch name := r.names[0]; {
	case len(l.others) > 0:
		other := kindOf(l.others[0])
		return fmt.Errorf("group %q is a %s; to show it, run: %s", name, other.noun, r.Suggest(other.command, name))
	case len(l.unlisted) > 0:
		return fmt.Errorf("group %q was not found, but %s\nFor the cause, run: %s", name, l.unlisted[0], r.Suggest("status"))
	case r.cluster.EnforcesACLs():
		missing := r.cluster.MissingACL(hwv1alpha1.OperationDescribe, hwv1alpha1.ResourceGroup, name)
		return fmt.Errorf("group %q does not exist, or %w", name, missing)
	default:
		return fmt.Errorf("group %q does not exist; to list the groups, run: %s", name, r.Suggest(r.kind.command))
	}
}

// warn prints what a report lacks. It returns session.ErrProblem if there are problems.
func (r request) warn(l *listing, problems []string) error {
	incomplete := r.Warn(problems)
	for _, resource := range l.denied {
		missing := r.cluster.MissingACL(hwv1alpha1.OperationDescribe, resource.Type, resource.Name)
		for line := range strings.SplitSeq(missing.Error(), "\n") {
			fmt.Fprintln(r.ErrOut, session.Text(line))
		}
	}
	if r.cluster.EnforcesACLs() && r.format == "" {
		fmt.Fprintln(r.ErrOut, "ACLs apply: groups and topics that the client may not Describe are omitted.")
	}
	if r.kind == consumerGroups && len(l.others) > 0 && r.format == "" {
		fmt.Fprintf(r.ErrOut, "For %s, run: %s\n",
			session.Count(len(l.others), shareGroups.noun), r.Suggest(shareGroups.command))
	}
	return incomplete
}
