package kafkaapi

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

// The handlers in this file remove the entries that the caller may not change from an admin request, and pass the rest to
// the controller.

// decideRest calls decide, with a function that completes the controller's response. That must put denied entries last,
// because the first entry indicates NOT_CONTROLLER.
func decideRest[R kmsg.Response](decide controllerHandler, req *wire.Request, send exec.Send, complete func(R)) {
	decide(req, func(resp kmsg.Response, inDoubt bool) {
		complete(resp.(R))
		send(resp, inDoubt)
	})
}

func (r *Router) createTopics(req *wire.Request, send exec.Send) {
	body := req.Body.(*kmsg.CreateTopicsRequest)
	var denied []kmsg.CreateTopicsResponseTopic
	if !req.Holds(wire.OpCreate, wire.ClusterResource) {
		body.Topics = slices.DeleteFunc(body.Topics, func(t kmsg.CreateTopicsRequestTopic) bool {
			if mayUseTopic(req, wire.OpCreate, t.Topic) {
				return false
			}
			denied = append(denied, kmsg.CreateTopicsResponseTopic{
				Topic: t.Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code, ErrorMessage: notAuthorized("Create"),
				NumPartitions: -1, ReplicationFactor: -1, Configs: []kmsg.CreateTopicsResponseTopicConfig{},
			})
			return true
		})
	}
	hidden := map[string]bool{}
	for _, t := range body.Topics {
		hidden[t.Topic] = !req.Permits(wire.OpDescribeConfigs, topicResource(t.Topic))
	}
	decideRest(r.decideMutation, req, send, func(resp *kmsg.CreateTopicsResponse) {
		for i := range resp.Topics {
			if t := &resp.Topics[i]; t.ErrorCode == 0 && hidden[t.Topic] { // KIP-525
				t.ConfigErrorCode, t.NumPartitions, t.ReplicationFactor = kerr.TopicAuthorizationFailed.Code, -1, -1
				t.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
			}
		}
		resp.Topics = append(resp.Topics, denied...)
	})
}

func (r *Router) createPartitions(req *wire.Request, send exec.Send) {
	body := req.Body.(*kmsg.CreatePartitionsRequest)
	var denied []rejectedTopic[kmsg.CreatePartitionsRequestTopic]
	body.Topics, denied = splitTopics(body.Topics, func(t *kmsg.CreatePartitionsRequestTopic) *kerr.Error {
		return authorizeTopic(req, wire.OpAlter, t.Topic)
	})
	var mirrored []kmsg.CreatePartitionsResponseTopic
	body.Topics = slices.DeleteFunc(body.Topics, func(t kmsg.CreatePartitionsRequestTopic) bool {
		if !r.isMirrored(req, t.Topic) {
			return false
		}
		mirrored = append(mirrored, kmsg.CreatePartitionsResponseTopic{
			Topic: t.Topic, ErrorCode: kerr.PolicyViolation.Code, ErrorMessage: new(mirrorlink.ErrGrowth.Error()),
		})
		return true
	})
	decideRest(r.decideMutation, req, send, func(resp *kmsg.CreatePartitionsResponse) {
		resp.Topics = append(resp.Topics, mirrored...)
		for _, d := range denied {
			resp.Topics = append(resp.Topics, kmsg.CreatePartitionsResponseTopic{
				Topic: d.topic.Topic, ErrorCode: d.code.Code, ErrorMessage: notAuthorized("Alter"),
			})
		}
	})
}

func (r *Router) deleteTopics(req *wire.Request, send exec.Send) {
	body := req.Body.(*kmsg.DeleteTopicsRequest)
	var denied []kmsg.DeleteTopicsResponseTopic
	isDenied := func(t kmsg.DeleteTopicsRequestTopic) bool {
		name, code := r.checkDeletion(req, t)
		if code != nil {
			denied = append(denied, kmsg.DeleteTopicsResponseTopic{Topic: name, TopicID: t.TopicID, ErrorCode: code.Code})
		}
		return code != nil
	}
	if !req.Holds(wire.OpDelete, wire.ClusterResource) {
		body.Topics = slices.DeleteFunc(body.Topics, isDenied)
		body.TopicNames = slices.DeleteFunc(body.TopicNames, func(name string) bool { return isDenied(kmsg.DeleteTopicsRequestTopic{Topic: &name}) })
	}
	if req.Forwarded { // The operator sends its own requests directly, after it has read the live policy.
		denied = append(denied, withoutRetained(r.backends.Controller.DecidedImage(), body)...)
	}
	decideRest(r.decideMutation, req, send, func(resp *kmsg.DeleteTopicsResponse) {
		resp.Topics = append(resp.Topics, denied...)
	})
}

// checkDeletion returns the error for an entry of DeleteTopics, and the name to report with it. Only a caller that may
// describe a topic learns whether the name exists, or which name an id has.
func (r *Router) checkDeletion(req *wire.Request, t kmsg.DeleteTopicsRequestTopic) (*string, *kerr.Error) {
	image, id := r.backends.Controller.DecidedImage(), ident.UUID(t.TopicID)
	if t.Topic != nil {
		if !mayUseTopic(req, wire.OpDescribe, *t.Topic) {
			return t.Topic, kerr.TopicAuthorizationFailed
		}
		if _, exists := image.Topic(*t.Topic); !exists && !req.Permits(wire.OpDelete, topicResource(*t.Topic)) {
			return t.Topic, kerr.UnknownTopicOrPartition
		}
		if !mayUseTopic(req, wire.OpDelete, *t.Topic) {
			return t.Topic, kerr.TopicAuthorizationFailed
		}
		return nil, nil
	}
	switch topic, exists := image.TopicByID(id); {
	case id.IsZero():
		return nil, kerr.InvalidRequest
	case !exists:
		return nil, kerr.UnknownTopicID
	case mayUseTopic(req, wire.OpDelete, topic.Name):
		return nil, nil
	case req.Permits(wire.OpDescribe, topicResource(topic.Name)):
		return &topic.Name, kerr.TopicAuthorizationFailed
	}
	return nil, kerr.TopicAuthorizationFailed
}

func (r *Router) alterConfigs(req *wire.Request, send exec.Send) {
	body := req.Body.(*kmsg.AlterConfigsRequest)
	var denied deniedConfigs
	body.Resources = slices.DeleteFunc(body.Resources, func(asked kmsg.AlterConfigsRequestResource) bool {
		return denied.check(req, asked.ResourceType, asked.ResourceName) ||
			denied.checkDeadLetters(req, asked.ResourceName, replacedGroupConfigs(asked)) ||
			r.denyMirrored(req, &denied, asked.ResourceType, asked.ResourceName)
	})
	decideRest(r.decideConfigs, req, send, func(resp *kmsg.AlterConfigsResponse) { resp.Resources = append(resp.Resources, denied...) })
}

func (r *Router) incrementalAlterConfigs(req *wire.Request, send exec.Send) {
	body := req.Body.(*kmsg.IncrementalAlterConfigsRequest)
	var denied deniedConfigs
	body.Resources = slices.DeleteFunc(body.Resources, func(asked kmsg.IncrementalAlterConfigsRequestResource) bool {
		return denied.check(req, asked.ResourceType, asked.ResourceName) ||
			denied.checkDeadLetters(req, asked.ResourceName, changedGroupConfigs(asked)) ||
			slices.ContainsFunc(asked.Configs, isFollowed) && r.denyMirrored(req, &denied, asked.ResourceType, asked.ResourceName)
	})
	decideRest(r.decideConfigs, req, send, func(resp *kmsg.IncrementalAlterConfigsResponse) {
		for _, resource := range denied {
			resp.Resources = append(resp.Resources, kmsg.IncrementalAlterConfigsResponseResource(resource))
		}
	})
}

type deniedConfigs []kmsg.AlterConfigsResponseResource

// check adds a resource, and returns true, if the caller may not alter its configs.
func (d *deniedConfigs) check(req *wire.Request, kind kmsg.ConfigResourceType, name string) bool {
	resource, code := configPermission(kind, name)
	if req.Authorize(wire.OpAlterConfigs, resource) {
		return false
	}
	*d = append(*d, kmsg.AlterConfigsResponseResource{ResourceType: kind, ResourceName: name, ErrorCode: code.Code, ErrorMessage: notAuthorized("AlterConfigs")})
	return true
}

// checkDeadLetters is check for the values that a group is to get. Its members can write to its dead-letter topic by
// rejecting records, so the caller must be allowed to write there.
func (d *deniedConfigs) checkDeadLetters(req *wire.Request, group string, values map[string]string) bool {
	topic := strings.TrimSpace(values[brokerconfig.DeadLetterTopic])
	if topic == "" || mayUseTopic(req, wire.OpWrite, topic) {
		return false
	}
	*d = append(*d, kmsg.AlterConfigsResponseResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group, ErrorCode: kerr.TopicAuthorizationFailed.Code,
		ErrorMessage: new("not authorized; the principal needs an ACL that allows Write on the dead-letter topic"),
	})
	return true
}

func notAuthorized(operation string) *string {
	return new("not authorized; the principal needs an ACL that allows " + operation + " on the resource")
}
