package cluster

import (
	"context"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func (l *live) TrafficReports(ctx context.Context, brokers []int32) map[ident.NodeID]nodeapi.Traffic {
	return getFromBrokers[nodeapi.Traffic](ctx, l, brokers, nodeapi.TrafficPath)
}
