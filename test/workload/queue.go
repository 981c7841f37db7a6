package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/share"
)

// EnableQueues raises the feature of share groups. It fails until every broker reports that, so call it repeatedly.
func EnableQueues(ctx context.Context, client *kgo.Client) error {
	update := kmsg.NewPtrUpdateFeaturesRequest()
	update.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: share.Feature, MaxVersionLevel: share.Level, UpgradeType: 1},
	}
	updated, err := update.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(updated.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("raise %s: %w", share.Feature, err)
	}
	for _, broker := range client.DiscoveredBrokers() {
		request := kmsg.NewPtrApiVersionsRequest()
		request.ClientSoftwareName, request.ClientSoftwareVersion = "workload", "1"
		versions, err := request.RequestWith(ctx, broker)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(versions.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
			return f.Name == share.Feature && f.MaxVersionLevel > 0
		}) {
			return fmt.Errorf("a broker does not report %s yet", share.Feature)
		}
	}
	return nil
}

// ConfigureGroup sets configs of a group, each given as name=value.
func ConfigureGroup(ctx context.Context, client *kgo.Client, group string, configs ...string) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
	}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		resource.Configs = append(resource.Configs,
			kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	response, err := request.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(response.Resources[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("configure group %s: %w", group, err)
	}
	return nil
}

// StartOffsets returns a share group's first unfinished offsets in a topic, by partition.
func StartOffsets(ctx context.Context, client *kgo.Client, group, topic string) (map[int32]int64, error) {
	request := kmsg.DescribeShareGroupOffsetsRequest{
		Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}},
	}
	response, err := request.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(response.Groups[0].ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("describe the offsets of share group %s: %w", group, err)
	}
	starts := map[int32]int64{}
	for _, t := range response.Groups[0].Topics {
		for _, p := range t.Partitions {
			if t.Topic == topic && p.ErrorCode == 0 {
				starts[p.Partition] = p.StartOffset
			}
		}
	}
	return starts, nil
}
