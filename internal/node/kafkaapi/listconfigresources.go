package kafkaapi

import (
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// listConfigResources handles ListConfigResources (KIP-1142). It lists live brokers, topics and the groups that have
// configs. Version 0 asks only for client metrics subscriptions.
func (h *configHandler) listConfigResources(req *wire.Request) {
	body := req.Body.(*kmsg.ListConfigResourcesRequest)
	resp := kmsg.NewPtrListConfigResourcesResponse()
	if slices.ContainsFunc(body.ResourceTypes, unknownResourceType) {
		resp.ErrorCode = kerr.UnsupportedVersion.Code
		req.Reply(resp)
		return
	}
	image := h.image()
	bytes := int64(image.NumBrokers()+image.NumTopics()) * describedEntryBytes
	for name := range configuredGroups(image) {
		bytes += describedEntryBytes + int64(len(name))
	}
	if _, err := req.ReserveResponse(bytes); err != nil {
		req.Fail(err)
		return
	}
	wanted := func(kind kmsg.ConfigResourceType) bool {
		return body.Version >= 1 && (len(body.ResourceTypes) == 0 || slices.Contains(body.ResourceTypes, int8(kind)))
	}
	add := func(kind kmsg.ConfigResourceType, name string) {
		resp.ConfigResources = append(resp.ConfigResources, kmsg.ListConfigResourcesResponseConfigResource{Type: int8(kind), Name: name})
	}
	if wanted(kmsg.ConfigResourceTypeBroker) {
		for broker := range image.Brokers() {
			if !broker.Fenced {
				add(kmsg.ConfigResourceTypeBroker, brokerconfig.ResourceName(broker.ID))
			}
		}
	}
	if wanted(kmsg.ConfigResourceTypeTopic) {
		for topic := range image.Topics() {
			add(kmsg.ConfigResourceTypeTopic, topic.Name)
		}
	}
	if wanted(kmsg.ConfigResourceTypeGroupConfig) {
		for name := range configuredGroups(image) {
			add(kmsg.ConfigResourceTypeGroupConfig, name)
		}
	}
	req.Reply(resp)
}

func configuredGroups(image *metadata.Image) iter.Seq[string] {
	return func(yield func(string) bool) {
		for resource := range image.Configs() {
			if resource.Type == metadata.ResourceGroup && !yield(resource.Name) {
				return
			}
		}
	}
}

func unknownResourceType(kind int8) bool {
	return !slices.Contains([]kmsg.ConfigResourceType{
		kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger,
		kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeGroupConfig,
	}, kmsg.ConfigResourceType(kind))
}
