package cluster

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

func (a controllerAdmin) AlterBrokerConfigs(ctx context.Context, set map[string]string, remove []string) error {
	return a.alterConfig(ctx, kmsg.ConfigResourceTypeBroker, metadata.ClusterDefault, "all brokers", set, remove)
}

func (a controllerAdmin) AlterGroupConfig(ctx context.Context, group string, set map[string]string, remove []string) error {
	return a.alterConfig(ctx, kmsg.ConfigResourceTypeGroupConfig, group, "group "+group, set, remove)
}
