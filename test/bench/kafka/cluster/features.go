package cluster

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
	"github.com/highwater-io/highwater/pkg/share"
	"github.com/highwater-io/highwater/test/nodes"
)

// enableFeatures enables queues and the newest stored formats that Highwater's nodes support, as the operator does in a
// new cluster. The brokers have applied that once they know a topic that is created later.
func (c *Cluster) enableFeatures(ctx context.Context) error {
	return nodes.Eventually(ctx, "enable the default features", timeout, func(ctx context.Context) error {
		query := &kmsg.ApiVersionsRequest{ClientSoftwareName: "bench", ClientSoftwareVersion: "1"}
		versions, err := query.RequestWith(ctx, c.admin)
		if err != nil {
			return err
		}
		request := kmsg.NewPtrUpdateFeaturesRequest()
		for _, f := range versions.SupportedFeatures {
			if f.Name == release.DeletedTopics.Feature && f.MaxVersion >= release.DeletedTopics.Level {
				// The grace period would keep the files of every round's topic.
				if err := c.SetBrokerConfig(ctx, brokerconfig.DeletionGrace, "0"); err != nil {
					return err
				}
			}
			if f.Name == share.Feature || f.Name == metadata.FeatureFormat {
				request.FeatureUpdates = append(request.FeatureUpdates,
					kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: f.Name, MaxVersionLevel: f.MaxVersion, UpgradeType: 1})
			}
		}
		if len(request.FeatureUpdates) == 0 {
			return nil
		}
		response, err := request.RequestWith(ctx, c.admin)
		if err != nil {
			return err
		}
		return responseError(response.ErrorCode, response.ErrorMessage)
	})
}
