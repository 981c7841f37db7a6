package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// finder locates the coordinator of a group or a transactional id, and creates its topic if necessary.
type finder interface {
	Find(image *metadata.Image, id string) (ident.NodeID, bool)
}

// coordinatorFinder serves FindCoordinator.
type coordinatorFinder struct {
	image                func() *metadata.Image
	groups, transactions finder
}

// findCoordinator returns the leader of the partition that stores each group or transactional id.
func (f *coordinatorFinder) findCoordinator(req *wire.Request) {
	body := req.Body.(*kmsg.FindCoordinatorRequest)
	resp := kmsg.NewPtrFindCoordinatorResponse()
	if body.Version < 4 { // KIP-699
		c := f.coordinatorOf(req, body.CoordinatorType, body.CoordinatorKey)
		resp.ErrorCode, resp.ErrorMessage, resp.NodeID, resp.Host, resp.Port = c.ErrorCode, c.ErrorMessage, c.NodeID, c.Host, c.Port
	}
	for _, key := range body.CoordinatorKeys {
		resp.Coordinators = append(resp.Coordinators, f.coordinatorOf(req, body.CoordinatorType, key))
	}
	req.Reply(resp)
}

func (f *coordinatorFinder) coordinatorOf(req *wire.Request, keyType int8, key string) kmsg.FindCoordinatorResponseCoordinator {
	failed := func(code *kerr.Error, message string) kmsg.FindCoordinatorResponseCoordinator {
		return kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: -1, Port: -1, ErrorCode: code.Code, ErrorMessage: &message}
	}
	// The errors for unsupported features are those that clients report instead of retrying. For librdkafka, which uses
	// versions before 4, only an authorization error is fatal.
	image := f.image()
	descriptor, known := coordinatortopic.ForKeyType(keyType)
	coordinators := f.groups
	switch {
	case !known:
		return failed(kerr.InvalidRequest, "unknown coordinator key type")
	case descriptor.Unsupported:
		return failed(kerr.UnsupportedVersion, "Highwater does not support "+descriptor.Contents+"; use the group's coordinator")
	case !descriptor.Enabled(image) && req.Version < 4:
		return failed(kerr.TransactionalIDAuthorizationFailed, transactionsDisabled)
	case !descriptor.Enabled(image):
		return failed(kerr.UnsupportedVersion, transactionsDisabled)
	case keyType == coordinatortopic.TransactionKey:
		if code := authorizeTransaction(req, wire.OpDescribe, key); code != nil {
			return failed(code, code.Description)
		}
		coordinators = f.transactions
	case !req.Authorize(wire.OpDescribe, groupResource(key)):
		return failed(kerr.GroupAuthorizationFailed, kerr.GroupAuthorizationFailed.Description)
	}
	if leader, ok := coordinators.Find(image, key); ok {
		for _, e := range endpointsOf(image, req.ListenerName(), map[ident.NodeID]bool{leader: true}) {
			return kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: int32(e.id), Host: e.host, Port: e.port}
		}
	}
	return failed(kerr.CoordinatorNotAvailable,
		"the coordinator's partition of "+descriptor.Topic+" is being created or has no leader")
}
