package kafkaapi

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/brokerquery"
	"github.com/highwater-io/highwater/pkg/kafka/visible"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// replicaViewEntries covers the view of one replica, which takes at most about 1.5 KiB of JSON.
const replicaViewEntries = 8

// serveMetadata reserves an entry for each broker and each visible partition and config.
func (h *queryHandler) serveMetadata(req *wire.Request, query brokerquery.Query) {
	if !h.confirmer.metadataIsCurrent(req.Context()) {
		req.Reply(visible.MetadataQuery.Respond(query, func(struct{}) (visible.Metadata, error) { return visible.Metadata{}, visible.ErrUnconfirmed }))
		return
	}
	image := h.image()
	topics, entries := map[string]visible.Access{}, image.NumBrokers()
	for topic := range image.Topics() {
		if !maySeeTopic(req, topic.Name) {
			continue
		}
		topics[topic.Name] = visible.Partitions
		if req.Permits(wire.OpDescribeConfigs, topicResource(topic.Name)) {
			topics[topic.Name] = visible.Configs
		}
		entries += topic.NumPartitions()
		for _, value := range image.Config(metadata.ResourceTopic, topic.Name).All() {
			entries += 1 + 4*len(value)/queryEntryBytes // The snapshot has a value once, and JSON copies it.
		}
	}
	groups := map[string]bool{}
	for resource, config := range image.Configs() {
		if resource.Type == metadata.ResourceGroup && req.Permits(wire.OpDescribeConfigs, groupResource(resource.Name)) {
			groups[resource.Name] = true
			entries += config.Len() * (1 + 4*len(resource.Name)/queryEntryBytes) // Each record repeats the name.
		}
	}
	respond(req, query, visible.MetadataQuery, entries, func(req *wire.Request, _ struct{}) (visible.Metadata, error) {
		m, err := visible.Of(image, req.Principal.String(), topics, groups)
		m.ClusterID = h.clusterID
		return m, err
	})
}

func (h *queryHandler) replica(req *wire.Request, p visible.Partition) (nodeapi.Broker, error) {
	if !mayUseTopic(req, wire.OpDescribe, p.Topic) {
		return nodeapi.Broker{}, kerr.TopicAuthorizationFailed
	}
	// This view lacks the coordinators' findings, which name transactional ids.
	return h.replicas.View(func(topic string, index int32) bool { return topic == p.Topic && index == p.Index }), nil
}

// windowLister returns the windows of the share groups on this broker. Its result is shared.
type windowLister interface{ Queues() []nodeapi.Queue }

func (h *queryHandler) serveQueues(req *wire.Request, query brokerquery.Query) {
	windows := slices.DeleteFunc(slices.Clone(h.windows.Queues()), func(q nodeapi.Queue) bool {
		return !req.Permits(wire.OpDescribe, groupResource(q.Group)) || !maySeeTopic(req, q.Topic)
	})
	entries := 0
	for _, q := range windows {
		entries += 1 + 6*len(q.Group)/queryEntryBytes // Escaping can make a group's id 6 times as long.
		if q.Blocked != nil {
			entries += 1 + 2*len(q.Blocked.Message)/queryEntryBytes
		}
	}
	respond(req, query, visible.QueuesQuery, entries, func(_ *wire.Request, group string) (nodeapi.QueueList, error) {
		return nodeapi.SelectQueues(windows, group), nil
	})
}
