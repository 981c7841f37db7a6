package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
)

// rule specifies what a principal must be allowed to do to use an API. The zero value is invalid, so that a route cannot
// be left open by omission.
type rule struct {
	// cluster is the operation on the cluster that the router checks before it calls the handler.
	cluster wire.Operation
	// when, if set, limits the cluster check to matching requests.
	when func(*wire.Request) bool
	// resource is the operation that the handler checks for each topic or resource, because each has its own error code.
	resource wire.Operation
	// public APIs need no permission.
	public bool
	// acls marks the ACL APIs. While authorization is off, only peers can use them, to prepare ACLs.
	acls bool
	// forwarding is set where a broker only forwards the request. The controller repeats the check, and reports what it waives.
	forwarding bool
	// anyTopic, if set, is an operation that replaces the cluster check if it is allowed on at least one topic.
	anyTopic wire.Operation
	// alternative, if set, is another operation on the cluster that passes the cluster check.
	alternative wire.Operation
}

func onCluster(op wire.Operation) rule   { return rule{cluster: op} }
func perResource(op wire.Operation) rule { return rule{resource: op} }

var (
	public        = rule{public: true}
	clusterAction = onCluster(wire.OpClusterAction)
	describeACLs  = rule{cluster: wire.OpDescribe, acls: true}
	alterACLs     = rule{cluster: wire.OpAlter, acls: true}
	// A producer that may write to a topic may also be idempotent (KIP-679). A transactional one needs only its id.
	producerIDRule = rule{cluster: wire.OpIdempotentWrite, anyTopic: wire.OpWrite, when: lacksTransactionalID, resource: wire.OpWrite}
	// The versions for brokers name any producer.
	addPartitionsRule = rule{cluster: wire.OpClusterAction, when: isBrokersAdd, resource: wire.OpWrite}
	// An administrator may abort a hanging transaction (KIP-664).
	markersRule = rule{cluster: wire.OpClusterAction, alternative: wire.OpAlter}
	// A replica fetch reads uncommitted records and moves the high watermark, so permission to read the topic is not enough.
	fetchRule = rule{cluster: wire.OpClusterAction, when: isReplicaFetch, resource: wire.OpRead}
)

func lacksTransactionalID(req *wire.Request) bool {
	return req.Body.(*kmsg.InitProducerIDRequest).TransactionalID == nil
}

func isReplicaFetch(req *wire.Request) bool {
	body := req.Body.(*kmsg.FetchRequest)
	id, _ := wire.FetchReplica(body)
	return id >= 0 || requestsCopy(req) || req.Listener == wire.Internal && fetchesMetadataLog(body)
}

// complete reports whether the rule covers every request.
func (r rule) complete() bool { return r.public || r.resource != 0 || r.cluster != 0 && r.when == nil }

// admit applies the cluster check. If it fails, admit responds to the request and returns false.
func (r rule) admit(req *wire.Request, reject rejecter) bool {
	if r.acls && req.Listener == wire.External && !req.AuthorizationEnabled() {
		req.Reply(securityDisabled(req.Body))
		return false
	}
	if r.cluster == 0 || r.when != nil && !r.when(req) || r.allows(req) {
		return true
	}
	req.Reply(reject(req.Body, kerr.ClusterAuthorizationFailed))
	return false
}

func (r rule) allows(req *wire.Request) bool {
	if r.anyTopic != 0 {
		return req.Holds(r.cluster, wire.ClusterResource) || req.AuthorizeAny(r.anyTopic, wire.ResourceTopic)
	}
	if r.alternative != 0 && req.Holds(r.alternative, wire.ClusterResource) {
		return true
	}
	return r.forwarding && req.Permits(r.cluster, wire.ClusterResource) || req.Authorize(r.cluster, wire.ClusterResource)
}

// atForwarder returns the rule for a broker that forwards the API. It keeps requests away from the controller that fail
// as a whole; checks per resource are left to the controller.
func (r rule) atForwarder() rule {
	r.forwarding = true
	return r
}
