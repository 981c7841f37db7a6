package mirrors

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// groupsPerAlter limits the groups in one request to the controller.
const groupsPerAlter = 100

// copyConfigs gives the round's share groups the configs that they have in the source. With the defaults instead, a group
// would receive aborted records and drop its dead letters.
func (r *round) copyConfigs(ctx context.Context, cluster *source.Cluster) (first *nodeapi.MirrorProblem) {
	var changed []kmsg.IncrementalAlterConfigsRequestResource
	ids := slices.Sorted(maps.Keys(r.queues))
	unread := source.DescribeGroupConfigs(ctx, cluster, ids, brokerconfig.DeliveryConfigs(), func(id string, configs []brokerconfig.Entry) {
		changes, err := brokerconfig.DeliveryChanges(r.image, id, configs)
		if err != nil {
			first = cmp.Or(first, nodeapi.Problemf(nodeapi.MirrorLocalError,
				"a config of share group %.100q cannot be copied: %v; change that in the ReplicaSet's spec.config, or exclude the group in spec.groups", id, err))
		}
		resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: id}
		for _, name := range slices.Sorted(maps.Keys(changes)) {
			resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(changes[name])})
		}
		if len(changes) > 0 {
			changed = append(changed, resource)
		}
	})
	for chunk := range slices.Chunk(changed, groupsPerAlter) {
		first = cmp.Or(first, r.alterConfigs(ctx, chunk))
	}
	return cmp.Or(unread, first)
}

func (r *round) alterConfigs(ctx context.Context, groups []kmsg.IncrementalAlterConfigsRequestResource) *nodeapi.MirrorProblem {
	response, err := r.options.Controller(ctx, &kmsg.IncrementalAlterConfigsRequest{Resources: groups})
	if err != nil {
		return nodeapi.Problemf(nodeapi.MirrorPending, "the controller has not stored the configs of the share groups yet")
	}
	for _, result := range response.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		if code := kerr.TypedErrorForCode(result.ErrorCode); code != nil {
			return nodeapi.Problemf(nodeapi.MirrorLocalError, "the controller rejected the configs of share group %.100q: %s",
				result.ResourceName, *cmp.Or(result.ErrorMessage, &code.Message))
		}
	}
	return nil
}
