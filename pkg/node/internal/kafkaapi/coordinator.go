package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/wire"
)

// The key types of FindCoordinator.
const (
	groupKey       = 0
	transactionKey = 1
	shareKey       = 2
)

// findCoordinator returns the leader of each group's partition of the offsets topic.
func (b *Broker) findCoordinator(req *wire.Request) {
	body := req.Body.(*kmsg.FindCoordinatorRequest)
	resp := kmsg.NewPtrFindCoordinatorResponse()
	if body.Version < 4 { // KIP-699
		c := b.coordinatorOf(req, body.CoordinatorType, body.CoordinatorKey)
		resp.ErrorCode, resp.ErrorMessage, resp.NodeID, resp.Host, resp.Port = c.ErrorCode, c.ErrorMessage, c.NodeID, c.Host, c.Port
	}
	for _, key := range body.CoordinatorKeys {
		resp.Coordinators = append(resp.Coordinators, b.coordinatorOf(req, body.CoordinatorType, key))
	}
	req.Reply(resp)
}

func (b *Broker) coordinatorOf(req *wire.Request, keyType int8, key string) kmsg.FindCoordinatorResponseCoordinator {
	failed := func(code *kerr.Error, message string) kmsg.FindCoordinatorResponseCoordinator {
		return kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: -1, Port: -1, ErrorCode: code.Code, ErrorMessage: &message}
	}
	// The errors for unsupported features are those that clients report instead of retrying. For librdkafka, which uses
	// versions before 4, only an authorization error is fatal.
	const noTransactions = "Highwater does not support transactions; unset transactional.id"
	switch {
	case keyType == transactionKey && req.Version < 4:
		return failed(kerr.TransactionalIDAuthorizationFailed, noTransactions)
	case keyType == transactionKey:
		return failed(kerr.UnsupportedVersion, noTransactions)
	case keyType == shareKey:
		return failed(kerr.UnsupportedVersion, "Highwater does not support share groups; use a consumer group")
	case keyType != groupKey:
		return failed(kerr.InvalidRequest, "unknown coordinator key type")
	case !req.Authorize(wire.OpDescribe, groupResource(key)):
		return failed(kerr.GroupAuthorizationFailed, kerr.GroupAuthorizationFailed.Description)
	}
	image := b.replicas.Image()
	if leader, ok := b.groups.Find(image, key); ok {
		for _, e := range endpointsOf(image, req.ListenerName(), map[ident.NodeID]bool{leader: true}) {
			return kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: int32(e.id), Host: e.host, Port: e.port}
		}
	}
	return failed(kerr.CoordinatorNotAvailable, "the group's partition of __consumer_offsets is being created or has no leader")
}
