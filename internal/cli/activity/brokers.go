package activity

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/brokerquery"
)

// query returns the results of the brokers that respond, and a problem for each other one. It fails if none responds.
func query[A, R any](ctx context.Context, client *kgo.Client, kind brokerquery.Kind[A, R], arguments A) (results map[int32]R, problems []string, err error) {
	responses, err := session.QueryBrokers(ctx, client, kind, arguments)
	if err != nil {
		return nil, nil, err
	}
	results, err = map[int32]R{}, errors.New("the cluster has no active broker")
	for _, id := range slices.Sorted(maps.Keys(responses)) {
		if response := responses[id]; response.Err == nil {
			results[id] = response.Value
		} else {
			err = fmt.Errorf("broker %d: %w", id, response.Err)
			problems = append(problems, fmt.Sprintf("broker %d is missing from the report: %v", id, response.Err))
		}
	}
	if len(results) == 0 {
		return nil, nil, err
	}
	return results, problems, nil
}
