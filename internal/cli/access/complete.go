package access

import (
	"context"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// listers return the names of the resources of each kind that the caller may describe.
var listers = map[string]func(context.Context, *kadm.Client) ([]string, error){
	"topic": func(ctx context.Context, admin *kadm.Client) ([]string, error) {
		topics, err := admin.ListTopics(ctx)
		return topics.Names(), err
	},
	"group": func(ctx context.Context, admin *kadm.Client) ([]string, error) {
		groups, err := admin.ListGroups(ctx)
		return groups.Groups(), err
	},
	"transactional-id": func(ctx context.Context, admin *kadm.Client) ([]string, error) {
		transactions, err := admin.ListTransactions(ctx, nil, nil)
		return transactions.TransactionalIDs(), err
	},
}

func completeArguments(s *session.Session) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) == 1 && args[0] == userKind {
			return s.CompleteUsers()(cmd, args, prefix)
		}
		return s.Complete(func(ctx context.Context) (names []string, err error) {
			switch {
			case len(args) == 0:
				names = slices.Collect(maps.Keys(resourceTypes))
			case len(args) == 1 && listers[args[0]] != nil:
				err = s.WithKafka(ctx, func(_ *session.Cluster, client *kgo.Client) error {
					names, err = listers[args[0]](ctx, kadm.NewClient(client))
					return err
				})
			}
			return names, err
		})(cmd, args, prefix)
	}
}
