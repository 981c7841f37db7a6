package access

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// The first arguments that are no resource with a name.
const (
	userKind    = "user"
	clusterKind = "cluster"
)

// resourceTypes maps the first argument to the type of its resource.
var resourceTypes = map[string]hwv1alpha1.ACLResourceType{
	"topic": hwv1alpha1.ResourceTopic, "group": hwv1alpha1.ResourceGroup, "transactional-id": hwv1alpha1.ResourceTransactionalID,
	clusterKind: hwv1alpha1.ResourceCluster, userKind: "",
}

type options struct {
	format                session.Format
	user, host, operation string
}

// Command returns the access command.
func Command(s *session.Session) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "access (topic NAME | group NAME | transactional-id NAME | cluster | user [NAME])",
		Short: "Show who may use a topic or group, or what a user may do, and through which rule",
		Long: `Ask a broker's authorizer which rules apply to a resource or to a user, and what each of them allows or denies.

A user is the name of a User object (NAME, or NAMESPACE/NAME for a tenant's) or a principal such as User:billing, or
Group:sso/analysts for a group in OIDC tokens. "user" without a name is the caller, with its token's groups. Without Describe on the
cluster, a caller sees only its tenant's users, the readers of its tenant's topics, and the resources that it may describe.

To share a topic, list the other tenant's namespace in spec.readers of the Topic. That tenant's Users can then have Read on it.

This command shows permissions. The nodes' logs have the audit trail of what clients did, and the audit command checks that status,
metadata and replicas agree.`,
		Example: fmt.Sprintf("  %[1]s access topic orders --operation Read\n  %[1]s access user billing\n"+
			"  %[1]s access topic orders --for billing --host 10.1.4.7 -o json", s.Program),
		Args:              cobra.RangeArgs(1, 2),
		ValidArgsFunction: completeArguments(s),
		RunE:              func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), s, args) },
	}
	o.format.AddFlag(cmd)
	cmd.Flags().StringVar(&o.user, "for", "", "show only the access of this user to the resource")
	cmd.Flags().StringVar(&o.host, "host", "", "show only the access from this IP address")
	cmd.Flags().StringVar(&o.operation, "operation", "", "show only this operation, such as Read")
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("for", s.CompleteUsers()))
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("host", cobra.NoFileCompletions))
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("operation", cobra.FixedCompletions(access.OperationNames(), cobra.ShellCompDirectiveNoFileComp)))
	return s.BindClient(cmd)
}

// question parses the command line. The Principal of its result is the user as it was typed.
func (o *options) question(args []string) (q access.Question, err error) {
	kind, name := args[0], append(args, "")[1]
	resourceType, known := resourceTypes[kind]
	q = access.Question{ResourceType: string(resourceType), Resource: name, Principal: o.user, Operation: o.operation}
	switch {
	case !known:
		return q, session.Usagef("%q is not a kind of resource; use topic, group, transactional-id, cluster or user", kind)
	case kind == userKind && o.user != "":
		return q, session.Usagef("--for needs a resource; use, for example, access topic NAME --for USER")
	case kind == userKind:
		q.Resource, q.Principal = "", name
	case kind == clusterKind && name != "":
		return q, session.Usagef("the cluster has no name; select a ReplicaSet with --replicaset")
	case kind != clusterKind && name == "":
		return q, session.Usagef("the name is missing; use access %s NAME", kind)
	}
	isOperation := func(name string) bool { return strings.EqualFold(name, o.operation) }
	if o.operation != "" && !slices.ContainsFunc(access.OperationNames(), isOperation) {
		return q, session.Usagef("--operation=%q is unknown; use one of %s", o.operation, strings.Join(access.OperationNames(), ", "))
	}
	if o.host != "" {
		if q.Host, err = netip.ParseAddr(o.host); err != nil {
			return q, session.Usagef("--host=%q is not an IP address; use one such as 10.1.4.7", o.host)
		}
	}
	return q, nil
}

func (o *options) run(ctx context.Context, s *session.Session, args []string) error {
	q, err := o.question(args)
	if err != nil {
		return err
	}
	ctx, cancel := s.WithTimeout(ctx)
	defer cancel()
	return s.WithKafka(ctx, func(c *session.Cluster, client *kgo.Client) error {
		if q.Principal, err = principalOf(ctx, c, q.Principal); err != nil {
			return err
		}
		request, err := access.ExplainQuery.Request(q)
		if err != nil {
			return err
		}
		response, err := request.RequestWith(ctx, client)
		if err != nil {
			return fmt.Errorf("query a broker: %w", err)
		}
		explanation, err := access.ExplainQuery.Result(response)
		if err != nil {
			return err
		}
		return o.format.Print(s.Out, explanation, func(w io.Writer) { render(w, explanation) })
	})
}
