package kafkaapi

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// setsMirrorLink reports whether a request names the config that links a topic to a Mirror. With it, a client could have the
// brokers read any topic that the Mirror's credentials allow, or make a mirrored topic writable.
func setsMirrorLink(body kmsg.Request) bool {
	switch r := body.(type) {
	case *kmsg.CreateTopicsRequest:
		return slices.ContainsFunc(r.Topics, func(t kmsg.CreateTopicsRequestTopic) bool {
			return slices.ContainsFunc(t.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == mirrorlink.ConfigName })
		})
	case *kmsg.AlterConfigsRequest:
		return slices.ContainsFunc(r.Resources, func(t kmsg.AlterConfigsRequestResource) bool {
			return slices.ContainsFunc(t.Configs, func(c kmsg.AlterConfigsRequestResourceConfig) bool { return c.Name == mirrorlink.ConfigName })
		})
	case *kmsg.IncrementalAlterConfigsRequest:
		return slices.ContainsFunc(r.Resources, func(t kmsg.IncrementalAlterConfigsRequestResource) bool {
			return slices.ContainsFunc(t.Configs, func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool { return c.Name == mirrorlink.ConfigName })
		})
	}
	return false
}

// isMirrored reports whether a forwarded request concerns a topic that only its Mirror may grow or configure.
func (r *Router) isMirrored(req *wire.Request, topic string) bool {
	return req.Forwarded && mirrorlink.Of(r.backends.Controller.DecidedImage(), topic).ReadOnly()
}

func isFollowed(config kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
	return slices.Contains(mirrorlink.FollowedConfigs(), config.Name)
}

// denyMirrored adds a resource, and returns true, if it is a mirrored topic. Retention could delete its records before the
// operator restores the source's configs.
func (r *Router) denyMirrored(req *wire.Request, denied *deniedConfigs, kind kmsg.ConfigResourceType, name string) bool {
	if kind != kmsg.ConfigResourceTypeTopic || !r.isMirrored(req, name) {
		return false
	}
	*denied = append(*denied, kmsg.AlterConfigsResponseResource{
		ResourceType: kind, ResourceName: name, ErrorCode: kerr.PolicyViolation.Code, ErrorMessage: new("a Mirror copies the topic; change its configs in the source"),
	})
	return true
}

// describeUpstream returns the config that reveals a mirrored topic's source, if the request names it.
func describeUpstream(image *metadata.Image, topic string, names []string) []kmsg.DescribeConfigsResponseResourceConfig {
	if !slices.Contains(names, mirrorlink.UpstreamConfigName) {
		return nil
	}
	return []kmsg.DescribeConfigsResponseResourceConfig{{
		Name: mirrorlink.UpstreamConfigName, Value: new(mirrorlink.Of(image, topic).Upstream()), ReadOnly: true,
		Source: kmsg.ConfigSourceDynamicTopicConfig, ConfigType: kmsg.ConfigTypeList,
	}}
}
