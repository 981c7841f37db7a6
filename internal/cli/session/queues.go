package session

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/share"
)

// ShareGroupType is the type of a share group in a ListGroups response.
const ShareGroupType = "share"

// CheckQueues returns an error with the remedy unless the brokers serve share groups.
func (c *Cluster) CheckQueues(ctx context.Context, client *kgo.Client) error {
	response, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("read the cluster's features: %w", err)
	}
	for _, feature := range response.FinalizedFeatures {
		if feature.Name == share.Feature && feature.MaxVersionLevel > 0 {
			return nil
		}
	}
	return fmt.Errorf("queues are not enabled in ReplicaSet %s; set spec.queues.enabled to true, "+
		"which takes effect once all nodes run a release with queues", c.names.Name)
}
