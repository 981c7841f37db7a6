package kafkaapi

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// metadataHandler describes the cluster from the committed metadata: Metadata, DescribeCluster and DescribeTopicPartitions.
type metadataHandler struct {
	queries        *queryHandler
	clusterID      ident.UUID
	nodeID         ident.NodeID
	image          func() *metadata.Image
	unreachable    *UnreachableLeaders
	isolation      *isolation
	readAsFollower *atomic.Bool // see fetchHandler

	// For automatic topic creation.
	settings *config.Live
	creator  *topicCreator
}

// describeTopics responds to Metadata from the committed image. It reports a live broker as the controller, because every
// broker forwards admin requests (KIP-590) and clients cannot reach the voters.
func (h *metadataHandler) describeTopics(req *wire.Request) {
	body := req.Body.(*kmsg.MetadataRequest)
	if body.Version < metadataByIDVersion && slices.ContainsFunc(body.Topics, func(t kmsg.MetadataRequestTopic) bool { return t.Topic == nil || hasTopicID(t) }) {
		req.Reply(invalidMetadataRequest(body))
		return
	}
	if _, err := req.ReserveResponse(metadataResponseBytes(h.image(), body)); err != nil {
		req.Fail(err)
		return
	}
	image := h.image()
	resp := kmsg.NewPtrMetadataResponse()
	cluster := h.clusterID.String()
	resp.ClusterID = &cluster
	resp.ControllerID = -1
	for _, e := range endpointsOf(image, req.ListenerName(), nil) {
		broker := kmsg.NewMetadataResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack = int32(e.id), e.host, e.port, e.rack
		resp.Brokers = append(resp.Brokers, broker)
		if resp.ControllerID < 0 || e.id == h.nodeID {
			resp.ControllerID = broker.NodeID
		}
	}
	if requestsAllTopics(body) {
		for topic := range image.Topics() {
			if maySeeTopic(req, topic.Name) {
				resp.Topics = append(resp.Topics, describeTopic(image, topic))
			}
		}
	}
	// As in Kafka, a request with a topic id is only about ids.
	byID := slices.ContainsFunc(body.Topics, hasTopicID)
	for _, asked := range body.Topics {
		switch {
		case hasTopicID(asked):
			resp.Topics = append(resp.Topics, h.describeByID(req, image, asked.TopicID))
		case byID:
		case asked.Topic == nil:
			resp.Topics = append(resp.Topics, failedTopic(nil, asked.TopicID, kerr.InvalidRequest))
		default:
			resp.Topics = append(resp.Topics, h.describeByName(req, image, *asked.Topic))
		}
	}
	restrictMetadata(image, req, resp)
	if body.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = clusterOperations(req)
	}
	for i := range resp.Topics {
		if t := &resp.Topics[i]; body.IncludeTopicAuthorizedOperations && t.Topic != nil && t.ErrorCode != kerr.TopicAuthorizationFailed.Code {
			t.AuthorizedOperations = topicOperations(req, *t.Topic)
		}
	}
	req.Reply(resp)
}

const (
	// autoCreateFlagVersion is the first version of Metadata in which a client can decline automatic topic creation.
	autoCreateFlagVersion = 4
	// metadataByIDVersion is the first version that may name topics by id, although versions 10 and 11 have the field.
	metadataByIDVersion = 12
)

// hasTopicID reports whether an entry names its topic by id. The Java client then sends an empty name, not a null one.
func hasTopicID(t kmsg.MetadataRequestTopic) bool { return t.TopicID != [16]byte{} }

func invalidMetadataRequest(body *kmsg.MetadataRequest) *kmsg.MetadataResponse {
	resp := kmsg.NewPtrMetadataResponse()
	resp.ControllerID = -1
	for _, asked := range body.Topics {
		resp.Topics = append(resp.Topics, failedTopic(cmp.Or(asked.Topic, new("")), asked.TopicID, kerr.InvalidRequest))
	}
	return resp
}

// requestsAllTopics reports whether a request is for all topics: a null list, or in version 0 an empty one.
func requestsAllTopics(body *kmsg.MetadataRequest) bool {
	return body.Topics == nil || body.Version == 0 && len(body.Topics) == 0
}

// requestedTopic resolves a topic of a Metadata request.
func requestedTopic(image *metadata.Image, asked *kmsg.MetadataRequestTopic) (*metadata.Topic, bool) {
	if asked.Topic != nil && !hasTopicID(*asked) {
		return image.Topic(*asked.Topic)
	}
	return image.TopicByID(asked.TopicID)
}

// describedEntryBytes is the memory of one broker, topic or partition in a response, as a struct and encoded.
const describedEntryBytes = 320

func metadataResponseBytes(image *metadata.Image, body *kmsg.MetadataRequest) int64 {
	entries := image.NumBrokers()
	if requestsAllTopics(body) {
		for topic := range image.Topics() {
			entries += 1 + topic.NumPartitions()
		}
	}
	for i := range body.Topics {
		if topic, ok := requestedTopic(image, &body.Topics[i]); ok {
			entries += topic.NumPartitions()
		}
	}
	return int64(entries) * describedEntryBytes
}

// distinctTopics drops repetitions, as Kafka does: each costs a client three bytes, and this node all of the topic's
// partitions. Null stays null, and an empty list empty.
func distinctTopics(topics []kmsg.MetadataRequestTopic) []kmsg.MetadataRequestTopic {
	type key struct {
		name string
		id   [16]byte
	}
	seen := map[key]bool{}
	return slices.DeleteFunc(topics, func(t kmsg.MetadataRequestTopic) bool {
		k := key{id: t.TopicID}
		if t.Topic != nil && !hasTopicID(t) {
			k.name = *t.Topic
		}
		again := seen[k]
		seen[k] = true
		return again
	})
}

func failedTopic(name *string, id [16]byte, code *kerr.Error) kmsg.MetadataResponseTopic {
	t := kmsg.NewMetadataResponseTopic()
	t.ErrorCode, t.Topic, t.TopicID = code.Code, name, id
	return t
}

// describeByID does not disclose the name of a topic that the client may not describe.
func (h *metadataHandler) describeByID(req *wire.Request, image *metadata.Image, id [16]byte) kmsg.MetadataResponseTopic {
	topic, code := authorizedTopic(req, wire.OpDescribe, image, true, "", id)
	if code != nil {
		return failedTopic(nil, id, code)
	}
	return describeTopic(image, topic)
}

// describeByName starts the automatic creation of an unknown topic. As in Kafka, it does not wait: the client gets
// UNKNOWN_TOPIC_OR_PARTITION and retries.
func (h *metadataHandler) describeByName(req *wire.Request, image *metadata.Image, name string) kmsg.MetadataResponseTopic {
	resource := topicResource(name)
	if !req.Authorize(wire.OpDescribe, resource) {
		return failedTopic(&name, ident.ZeroUUID, kerr.TopicAuthorizationFailed)
	}
	if topic, ok := image.Topic(name); ok {
		return describeTopic(image, topic)
	}
	body := req.Body.(*kmsg.MetadataRequest)
	create := (body.AllowAutoTopicCreation || body.Version < autoCreateFlagVersion) && h.settings.Current().AutoCreateTopics
	t := failedTopic(&name, ident.ZeroUUID, kerr.UnknownTopicOrPartition)
	t.IsInternal = topicname.IsInternal(name)
	switch {
	case create && !req.Holds(wire.OpCreate, wire.ClusterResource) && !req.Authorize(wire.OpCreate, resource):
		t.ErrorCode = kerr.TopicAuthorizationFailed.Code
	case topicname.Check(name) != nil:
		t.ErrorCode = kerr.InvalidTopicException.Code
	case create && !t.IsInternal && name != ident.MetadataTopic: // a coordinator creates its topic with its own settings
		h.creator.request(name, req)
	}
	return t
}

func describeTopic(image *metadata.Image, topic *metadata.Topic) kmsg.MetadataResponseTopic {
	t := kmsg.NewMetadataResponseTopic()
	t.Topic, t.TopicID, t.IsInternal = kmsg.StringPtr(topic.Name), topic.ID, topicname.IsInternal(topic.Name)
	t.Partitions = make([]kmsg.MetadataResponseTopicPartition, 0, topic.NumPartitions())
	for index, p := range topic.Partitions() {
		part := kmsg.NewMetadataResponseTopicPartition()
		part.Partition, part.Leader, part.LeaderEpoch = index, int32(p.Leader), int32(p.LeaderEpoch)
		part.Replicas, part.ISR = ident.Int32s(p.Replicas), ident.Int32s(p.ISR)
		part.OfflineReplicas = offlineReplicas(image, p)
		if p.Leader == ident.NoNode {
			part.ErrorCode = kerr.LeaderNotAvailable.Code
		}
		t.Partitions = append(t.Partitions, part)
	}
	return t
}

// describeCluster serves DescribeCluster (KIP-700) for brokers. Only the CONTROLLER listener describes the controllers.
func (h *metadataHandler) describeCluster(req *wire.Request) {
	if h.queries.serve(req) {
		return
	}
	body := req.Body.(*kmsg.DescribeClusterRequest)
	resp := describeBrokers(h.image(), h.clusterID, req.ListenerName(), body)
	if resp.ErrorCode == 0 {
		resp.ControllerID = int32(h.nodeID)
		if body.IncludeClusterAuthorizedOperations {
			resp.ClusterAuthorizedOperations = clusterOperations(req)
		}
	}
	req.Reply(resp)
}

// describeBrokers lists the registered brokers, with their endpoints of one listener.
func describeBrokers(image *metadata.Image, cluster ident.UUID, listener wire.Listener, body *kmsg.DescribeClusterRequest) *kmsg.DescribeClusterResponse {
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.ControllerID = -1
	resp.EndpointType = 1
	if body.Version >= 1 && body.EndpointType == 2 {
		resp.ErrorCode = kerr.MismatchedEndpointType.Code
		resp.ErrorMessage = kmsg.StringPtr("this is a broker listener; connect to a controller to describe controllers")
		return resp
	}
	if body.Version >= 1 && body.EndpointType != 1 {
		resp.ErrorCode = kerr.UnsupportedEndpointType.Code
		resp.ErrorMessage = kmsg.StringPtr("unknown endpoint type; use 1 for brokers or 2 for controllers")
		return resp
	}
	resp.ClusterID = cluster.String()
	for registered := range image.Brokers() {
		if registered.Fenced && !body.IncludeFencedBrokers {
			continue
		}
		if e, ok := registered.Endpoint(string(listener)); ok {
			broker := kmsg.NewDescribeClusterResponseBroker()
			broker.NodeID, broker.Host, broker.Port, broker.Rack = int32(registered.ID), e.Host, int32(e.Port), registered.Rack
			broker.IsFenced = registered.Fenced
			resp.Brokers = append(resp.Brokers, broker)
		}
	}
	return resp
}
