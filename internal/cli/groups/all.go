package groups

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// All returns the report of all groups that a client may describe. Queues follow the consumer groups, without partitions.
func All(ctx context.Context, client *kgo.Client) (Report, error) {
	all, err := listAll(ctx, client)
	if err != nil {
		return Report{}, err
	}
	observed, err := collect(ctx, client, all.only(consumerGroups, nil))
	if err != nil {
		return Report{}, err
	}
	queues := describeQueues(ctx, client, listing{listed: all.only(shareGroups, nil).listed}) // The gaps of the listing are reported once.
	queues.withoutLocks = true
	queues.observeAges(ctx, client)
	report, queueReport := observed.report(), queues.report()
	for _, q := range queueReport.Queues {
		report.Groups = append(report.Groups, Group{
			Name: q.Name, Protocol: session.ShareGroupType, State: q.State, Coordinator: q.Coordinator,
			Lag: q.Lag, LagSeconds: q.LagSeconds, Members: q.Members,
		})
	}
	report.Problems = append(report.Problems, queueReport.Problems...)
	report.Notes = append(report.Notes, queueReport.Notes...)
	return report, nil
}
