package kafkaapi

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/wire"
)

// listConfigResources handles ListConfigResources (KIP-1142). It lists live brokers and topics: no group, client metrics
// subscription or logger has configs. Version 0 asks only for client metrics subscriptions.
func (b *Broker) listConfigResources(req *wire.Request) {
	body := req.Body.(*kmsg.ListConfigResourcesRequest)
	resp := kmsg.NewPtrListConfigResourcesResponse()
	if slices.ContainsFunc(body.ResourceTypes, unknownResourceType) {
		resp.ErrorCode = kerr.UnsupportedVersion.Code
		req.Reply(resp)
		return
	}
	image := b.replicas.Image()
	if _, err := req.ReserveResponse(int64(image.NumBrokers()+image.NumTopics()) * describedEntryBytes); err != nil {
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
	req.Reply(resp)
}

func unknownResourceType(kind int8) bool {
	return !slices.Contains([]kmsg.ConfigResourceType{
		kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger,
		kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeGroupConfig,
	}, kmsg.ConfigResourceType(kind))
}
