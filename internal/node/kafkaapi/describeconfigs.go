package kafkaapi

import (
	"bytes"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// configHandler serves DescribeConfigs and ListConfigResources. The controller serves the APIs that change configs.
type configHandler struct {
	image func() *metadata.Image
	// The sources of the broker configs that are not in the metadata.
	cfg      config.Config
	settings *config.Live
	memory   *membudget.Budget
}

const (
	// describedDefaultsBytes bounds the encoded default configs of one resource, with synonyms and documentation.
	describedDefaultsBytes = 12 << 10
	// describedStaticBytes does the same for the additional configs of a broker.
	describedStaticBytes = 32 << 10
)

// describeConfigs handles DescribeConfigs. Resources that do not fit the response budget get POLICY_VIOLATION.
func (h *configHandler) describeConfigs(req *wire.Request) {
	body := req.Body.(*kmsg.DescribeConfigsRequest)
	image := h.image()
	room, err := req.ReserveResponse(h.describedConfigsBytes(image, body))
	if err != nil {
		req.Fail(err)
		return
	}
	encoder := newConfigsEncoder(req.Version, req.ThrottleMillis, len(body.Resources))
	for _, asked := range body.Resources {
		if encoder.sizeBytes < room {
			encoder.add(h.describeResource(req, image, asked))
		} else {
			encoder.add(rejectedResource(asked, kerr.PolicyViolation, "response too large; describe fewer resources per request"))
		}
	}
	req.ReplyRaw(encoder.response())
}

// describedConfigsBytes bounds the size of a DescribeConfigs response. A value that is set appears again as a synonym.
func (h *configHandler) describedConfigsBytes(image *metadata.Image, body *kmsg.DescribeConfigsRequest) (n int64) {
	size := func(kind int8, name string) (n int64) {
		for key, value := range image.Config(kind, name).All() {
			n += 2 * int64(len(key)+len(value))
		}
		return n
	}
	inherited := size(metadata.ResourceBroker, metadata.ClusterDefault) + size(metadata.ResourceBroker, brokerconfig.ResourceName(h.cfg.NodeID))
	for _, asked := range body.Resources {
		n += describedDefaultsBytes + inherited + int64(len(asked.ResourceName))
		if asked.ResourceType == kmsg.ConfigResourceTypeTopic {
			n += size(metadata.ResourceTopic, asked.ResourceName)
		} else {
			n += describedStaticBytes
		}
	}
	return n
}

func (h *configHandler) describeResource(req *wire.Request, image *metadata.Image, asked kmsg.DescribeConfigsRequestResource) kmsg.DescribeConfigsResponseResource {
	body := req.Body.(*kmsg.DescribeConfigsRequest)
	query := brokerconfig.Query{Synonyms: body.IncludeSynonyms, Documentation: body.IncludeDocumentation}
	if len(asked.ConfigNames) > 0 { // as in Kafka, an empty list selects all configs, like null
		query.Names = asked.ConfigNames
	}
	if resource, denied := configPermission(asked.ResourceType, asked.ResourceName); !req.Authorize(wire.OpDescribeConfigs, resource) {
		return rejectedResource(asked, denied, "not authorized to describe the resource's configs")
	}
	described := kmsg.DescribeConfigsResponseResource{ResourceType: asked.ResourceType, ResourceName: asked.ResourceName}
	self := brokerconfig.ResourceName(h.cfg.NodeID)
	switch kind, name := asked.ResourceType, asked.ResourceName; {
	case kind == kmsg.ConfigResourceTypeTopic:
		if err := topicname.Check(name); err != nil {
			return rejectedResource(asked, kerr.InvalidTopicException, "Topic name is invalid: "+err.Error())
		}
		if _, ok := image.Topic(name); !ok {
			return rejectedResource(asked, kerr.UnknownTopicOrPartition, "the topic does not exist")
		}
		set := suspension.Flatten(brokerconfig.TopicSet(image, h.cfg.NodeID, name))
		described.Configs = h.cfg.TopicDefaults.Describe(set, query.Names, query.Synonyms, query.Documentation)
		described.Configs = append(described.Configs, describeUpstream(image, name, query.Names)...)
	case kind == kmsg.ConfigResourceTypeBroker && name == metadata.ClusterDefault:
		described.Configs = query.Cluster(image, h.cfg.TopicDefaults)
	case kind == kmsg.ConfigResourceTypeBroker && name == self:
		described.Configs = query.Broker(image, h.cfg.NodeID, h.cfg.TopicDefaults, h.staticConfigs(image))
	case kind == kmsg.ConfigResourceTypeBroker:
		return rejectedResource(asked, kerr.InvalidRequest, fmt.Sprintf("broker %s cannot describe broker %.32q; send the request to that broker", self, name))
	case kind == kmsg.ConfigResourceTypeGroupConfig && name == "":
		return rejectedResource(asked, kerr.InvalidRequest, "the group name must not be empty")
	case kind == kmsg.ConfigResourceTypeGroupConfig:
		described.Configs = query.Group(image, name)
	default:
		return rejectedResource(asked, kerr.InvalidRequest, brokerconfig.UnsupportedResource(kind))
	}
	return described
}

// configPermission returns the resource that guards a config resource, and the error if access is denied.
func configPermission(kind kmsg.ConfigResourceType, name string) (wire.Resource, *kerr.Error) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		return topicResource(name), kerr.TopicAuthorizationFailed
	case kmsg.ConfigResourceTypeGroupConfig:
		return groupResource(name), kerr.GroupAuthorizationFailed
	default:
		return wire.ClusterResource, kerr.ClusterAuthorizationFailed
	}
}

func rejectedResource(asked kmsg.DescribeConfigsRequestResource, code *kerr.Error, message string) kmsg.DescribeConfigsResponseResource {
	return kmsg.DescribeConfigsResponseResource{
		ResourceType: asked.ResourceType, ResourceName: asked.ResourceName, ErrorCode: code.Code, ErrorMessage: &message,
	}
}

// configsEncoder encodes a DescribeConfigs response one resource at a time. As kmsg structs, the resources would take
// several times their encoded size.
type configsEncoder struct {
	single    kmsg.DescribeConfigsResponse
	scratch   []byte
	segments  []wire.Segment
	sizeBytes int64
}

func newConfigsEncoder(version int16, throttleMillis int32, resources int) *configsEncoder {
	e := &configsEncoder{single: kmsg.DescribeConfigsResponse{Version: version}, segments: make([]wire.Segment, 0, resources+2)}
	e.single.ThrottleMillis = throttleMillis
	e.segments = append(e.segments, wire.Segment{Bytes: e.head(resources)})
	return e
}

// head is what precedes the resources: the throttle time and their count.
func (e *configsEncoder) head(resources int) []byte {
	if e.single.IsFlexible() {
		return kbin.AppendCompactArrayLen(kbin.AppendInt32(nil, e.single.ThrottleMillis), resources)
	}
	return kbin.AppendArrayLen(kbin.AppendInt32(nil, e.single.ThrottleMillis), resources)
}

// tail is what follows the resources: the count of tagged fields.
func (e *configsEncoder) tail() []byte {
	if e.single.IsFlexible() {
		return []byte{0}
	}
	return nil
}

func (e *configsEncoder) add(resource kmsg.DescribeConfigsResponseResource) {
	e.single.Resources = append(e.single.Resources[:0], resource)
	if e.scratch = e.single.AppendTo(e.scratch[:0]); e.scratch == nil {
		asked := kmsg.DescribeConfigsRequestResource{ResourceType: resource.ResourceType, ResourceName: resource.ResourceName}
		e.single.Resources[0] = rejectedResource(asked, kerr.UnknownServerError, wire.ErrStringTooLong.Error())
		e.scratch = e.single.AppendTo(nil)
	}
	encoded := bytes.Clone(e.scratch[len(e.head(1)) : len(e.scratch)-len(e.tail())])
	e.segments = append(e.segments, wire.Segment{Bytes: encoded})
	e.sizeBytes += int64(len(encoded))
}

func (e *configsEncoder) response() *wire.Response {
	return &wire.Response{Segments: append(e.segments, wire.Segment{Bytes: e.tail()})}
}
