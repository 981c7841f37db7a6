package floor

import (
	"net/netip"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The newest versions without tagged fields.
const (
	produceVersion    = 8
	metadataVersion   = 8
	producerIDVersion = 1
)

func apiVersions() kmsg.Response {
	return &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{
		{ApiKey: kmsg.Produce.Int16(), MaxVersion: produceVersion},
		{ApiKey: kmsg.Metadata.Int16(), MaxVersion: metadataVersion},
		{ApiKey: kmsg.InitProducerID.Int16(), MaxVersion: producerIDVersion},
	}}
}

// metadata describes the topics that have files. Leaders rotate over the nodes.
func metadata(body []byte, config Config) (kmsg.Response, error) {
	request := kmsg.MetadataRequest{Version: metadataVersion}
	if err := request.ReadFrom(body); err != nil {
		return nil, err
	}
	response := &kmsg.MetadataResponse{}
	for id, address := range config.Addresses {
		parsed, err := netip.ParseAddrPort(address)
		if err != nil {
			return nil, err
		}
		response.Brokers = append(response.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(id), Host: parsed.Addr().String(), Port: int32(parsed.Port())})
	}
	for _, requested := range request.Topics {
		topic := kmsg.MetadataResponseTopic{Topic: requested.Topic}
		for _, p := range partitionsOf(config.Dir, *requested.Topic) {
			topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: p.index, Leader: p.leader(config)})
		}
		response.Topics = append(response.Topics, topic)
	}
	return response, nil
}
