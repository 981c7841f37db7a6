package audit

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// API describes the changes that the requests of a Kafka API make. The route table binds it.
type API struct {
	// Key is the API's key.
	Key kmsg.Key
	// exempt, if set, selects the requests that are routine.
	exempt func(*wire.Request) bool
	// describe gets the request as its handler left it, which is without the entries that the handler rejected.
	describe func(kmsg.Request, kmsg.Response, *changes)
}

func describedBy[Q kmsg.Request, R kmsg.Response](describe func(Q, R, *changes)) *API {
	var request Q
	return &API{Key: kmsg.Key(request.Key()), describe: func(q kmsg.Request, r kmsg.Response, c *changes) { describe(q.(Q), r.(R), c) }}
}

func (a *API) except(exempt func(*wire.Request) bool) *API {
	a.exempt = exempt
	return a
}

// resource is what a change applies to. Its kind is in Kafka's notation for ACLs.
type resource struct{ kind, name string }

func topic(name string) resource { return resource{"TOPIC", name} }
func group(id string) resource   { return resource{"GROUP", id} }

var cluster = resource{"CLUSTER", wire.ClusterResource.Name}

// result is a resource and an error code.
type result struct {
	resource
	code int16
}

// change is the entries of a request that have the same result.
type change struct {
	result
	details []string
	// deletes is set if the change destroys data, and topicID if that is a topic.
	deletes nodeapi.Deleted
	topicID ident.UUID
}

// changes are those of one request, in its order.
type changes struct {
	list     []*change
	byResult map[result]*change
}

// add records an entry and returns its change. It drops denials, which the authorizer has recorded.
func (c *changes) add(on resource, code int16, details ...string) *change {
	switch code {
	case kerr.TopicAuthorizationFailed.Code, kerr.GroupAuthorizationFailed.Code, kerr.ClusterAuthorizationFailed.Code:
		return &change{}
	}
	key := result{on, code}
	merged := c.byResult[key]
	if merged == nil {
		if c.byResult == nil {
			c.byResult = map[result]*change{}
		}
		merged = &change{result: key}
		c.byResult[key], c.list = merged, append(c.list, merged)
	}
	for _, detail := range details {
		merged.details = append(merged.details, shortened(detail, maxTextBytes))
	}
	return merged
}

// failed records the top-level error of a response, and reports whether there is one.
func (c *changes) failed(on resource, code int16) bool {
	if code != 0 {
		c.add(on, code)
	}
	return code != 0
}

func outcomeOf(code int16) string {
	switch code {
	case 0:
		return outcomeApplied
	// A handler also responds with these if it has written the change, and cannot confirm that it is committed.
	case kerr.RequestTimedOut.Code, kerr.NotController.Code, kerr.NotLeaderForPartition.Code, kerr.NotCoordinator.Code, kerr.CoordinatorNotAvailable.Code,
		kerr.NotEnoughReplicasAfterAppend.Code, kerr.KafkaStorageError.Code, kerr.UnknownServerError.Code:
		return outcomeUnknown
	}
	return outcomeRejected
}
