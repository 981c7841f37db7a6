package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// resolveTopic finds the topic that a request names, by id where its version has ids.
func resolveTopic(image *metadata.Image, byID bool, name string, id [16]byte) (*metadata.Topic, *kerr.Error) {
	if byID {
		if topic, ok := image.TopicByID(id); ok {
			return topic, nil
		}
		return nil, kerr.UnknownTopicID
	}
	if topic, ok := image.Topic(name); ok {
		return topic, nil
	}
	return nil, kerr.UnknownTopicOrPartition
}

func topicResource(name string) wire.Resource {
	return wire.Resource{Type: wire.ResourceTopic, Name: name}
}

func mayUseTopic(req *wire.Request, op wire.Operation, name string) bool {
	return req.Authorize(op, topicResource(name))
}

// maySeeTopic reports whether a listing includes a topic that the client has not named.
func maySeeTopic(req *wire.Request, name string) bool {
	return req.Permits(wire.OpDescribe, topicResource(name))
}

// authorizedTopic resolves a topic and checks that the request's principal may perform op on it. The error does not reveal
// whether a name exists that the principal may not use.
func authorizedTopic(req *wire.Request, op wire.Operation, image *metadata.Image, byID bool, name string, id [16]byte) (*metadata.Topic, *kerr.Error) {
	topic, code := resolveTopic(image, byID, name, id)
	if code == nil {
		name = topic.Name
	}
	if (code == nil || !byID) && !mayUseTopic(req, op, name) {
		return nil, kerr.TopicAuthorizationFailed
	}
	return topic, code
}

// endpoint is where clients reach a node.
type endpoint struct {
	id   ident.NodeID
	host string
	port int32
	rack *string
}

// endpointsOf lists where the given nodes are reached, in the order of their ids; nil means every live one.
func endpointsOf(image *metadata.Image, listener wire.Listener, only map[ident.NodeID]bool) []endpoint {
	var out []endpoint
	for registered := range image.Brokers() {
		if only != nil && !only[registered.ID] || only == nil && registered.Fenced {
			continue
		}
		if e, ok := registered.Endpoint(string(listener)); ok {
			out = append(out, endpoint{registered.ID, e.Host, int32(e.Port), registered.Rack})
		}
	}
	return out
}
