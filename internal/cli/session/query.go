package session

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/brokerquery"
)

// QueryBrokers sends a query to each broker that is not fenced.
func QueryBrokers[A, R any](ctx context.Context, client *kgo.Client, kind brokerquery.Kind[A, R], arguments A) (map[int32]NodeResult[R], error) {
	cluster, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, client)
	if err != nil {
		return nil, fmt.Errorf("list the brokers: %w", err)
	}
	var ids []int32
	for _, broker := range cluster.Brokers {
		ids = append(ids, broker.NodeID)
	}
	return EachNode(ctx, ids, func(ctx context.Context, id int32) (result R, err error) {
		request, err := kind.Request(arguments)
		if err != nil {
			return result, err
		}
		response, err := request.RequestWith(ctx, client.Broker(int(id)))
		if err != nil {
			return result, err
		}
		return kind.Result(response)
	}), nil
}
