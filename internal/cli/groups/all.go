package groups

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// All returns the report of all groups that a client may describe. Queues follow the consumer groups, without partitions.
func All(ctx context.Context, client *kgo.Client) (Report, error) {
	observed, err := collect(ctx, client, nil)
	if err != nil {
		return Report{}, err
	}
	report := observed.report()
	if !slices.ContainsFunc(observed.others, func(g kadm.ListedGroup) bool { return kindOf(g) == shareGroups }) {
		return report, nil
	}
	queues, err := describeShareGroups(ctx, client, nil)
	if err != nil {
		return Report{}, err
	}
	queues.observeAges(ctx, client)
	queueReport := queues.report() // Its problems include the locks, which were not requested.
	for _, q := range queueReport.Queues {
		report.Groups = append(report.Groups, Group{
			Name: q.Name, Protocol: session.ShareGroupType, State: q.State, Coordinator: q.Coordinator,
			Lag: q.Lag, LagSeconds: q.LagSeconds, Members: q.Members,
		})
	}
	report.Notes = append(report.Notes, queueReport.Notes...)
	return report, nil
}
