package cluster

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// BrokerConfigs is implemented by an Admin that can also remove cluster-wide broker configs.
type BrokerConfigs interface {
	// AlterBrokerConfigs makes all of the changes to the cluster default, or none.
	AlterBrokerConfigs(ctx context.Context, set map[string]string, remove []string) error
}

var _ BrokerConfigs = controllerAdmin{}

func (a controllerAdmin) AlterBrokerConfigs(ctx context.Context, set map[string]string, remove []string) error {
	return a.alterConfig(ctx, kmsg.ConfigResourceTypeBroker, metadata.ClusterDefault, "all brokers", set, remove)
}
