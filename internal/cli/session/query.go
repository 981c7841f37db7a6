package session

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/brokerquery"
)

var errFenced = errors.New("it is fenced")

// QueryBrokers sends a query to each registered broker. The result of a fenced one is an error.
func QueryBrokers[A, R any](ctx context.Context, client *kgo.Client, kind brokerquery.Kind[A, R], arguments A) (map[int32]NodeResult[R], error) {
	list := kmsg.NewPtrDescribeClusterRequest()
	list.IncludeFencedBrokers = true
	cluster, err := list.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(cluster.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("list the brokers: %w", err)
	}
	fenced := map[int32]bool{}
	for _, broker := range cluster.Brokers {
		fenced[broker.NodeID] = broker.IsFenced
	}
	return EachNode(ctx, slices.Collect(maps.Keys(fenced)), func(ctx context.Context, id int32) (result R, err error) {
		if fenced[id] {
			return result, errFenced
		}
		return Query(ctx, client.Broker(int(id)), kind, arguments)
	}), nil
}

// Query sends a query to one broker, or with a client to any.
func Query[A, R any](ctx context.Context, to kmsg.Requestor, kind brokerquery.Kind[A, R], arguments A) (result R, err error) {
	request, err := kind.Request(arguments)
	if err != nil {
		return result, err
	}
	response, err := request.RequestWith(ctx, to)
	if err != nil {
		return result, err
	}
	return kind.Result(response)
}
