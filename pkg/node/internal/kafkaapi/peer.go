package kafkaapi

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/identity"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/wire"
)

// PeerPrincipal returns the principal of a certificate that a peer listener has accepted.
func PeerPrincipal(id identity.Identity) (wire.Principal, error) {
	switch id.Role {
	case identity.Node:
		return wire.Principal{Type: identity.NodeType, Name: strconv.Itoa(int(id.NodeID))}, nil
	case identity.Operator:
		return wire.Principal{Type: identity.OperatorType, Name: string(id.Role)}, nil
	case identity.Viewer:
		return wire.Principal{Type: identity.ViewerType, Name: string(id.Role)}, nil
	case identity.User:
	}
	return wire.Principal{}, fmt.Errorf("%s is not a node, the operator or the viewer", id)
}

// peer is the sender of a request on the CONTROLLER or INTERNAL listener.
type peer struct {
	role identity.Role
	// id is ident.NoNode for the operator and the viewer, which is the replica id of a consumer.
	id ident.NodeID
}

func peerOf(principal wire.Principal) (peer, error) {
	switch principal.Type {
	case identity.NodeType:
		id, err := strconv.ParseUint(principal.Name, 10, 31)
		return peer{identity.Node, ident.NodeID(id)}, err
	case identity.OperatorType:
		return peer{identity.Operator, ident.NoNode}, nil
	case identity.ViewerType:
		return peer{identity.Viewer, ident.NoNode}, nil
	}
	return peer{}, errors.New("the principal has an unknown type")
}

// checkPeer applies the rule of a request's API. It does not restrict a User: on a peer listener that is a plaintext
// connection, which the listener rejects once it requires TLS.
func checkPeer(principal wire.Principal, body kmsg.Request) error {
	if principal.Type == identity.UserType {
		return nil
	}
	from, err := peerOf(principal)
	if err != nil {
		return err
	}
	check := peerRules[kmsg.Key(body.Key())]
	if check == nil {
		return errors.New("the API has no peer rule")
	}
	return check(from, body)
}

// admitPeer responds to a request that its peer rule rejects, and then returns false.
func (r *Router) admitPeer(req *wire.Request) bool {
	if req.Listener == wire.External {
		return true
	}
	err := checkPeer(req.Principal, req.Body)
	if err == nil {
		return true
	}
	if report := r.backends.OnPeerRejected; report != nil {
		report(req, fmt.Errorf("%s from %s: %w", kmsg.NameForKey(req.Key), req.Principal, err))
	}
	req.Reply(peerRejection(req.Body))
	return false
}

// peerRejection returns CLUSTER_AUTHORIZATION_FAILED, or TOPIC_AUTHORIZATION_FAILED for each topic of an API whose
// clients expect that.
func peerRejection(body kmsg.Request) kmsg.Response {
	code := kerr.TopicAuthorizationFailed.Code
	switch body := body.(type) {
	case *kmsg.MetadataRequest:
		resp := kmsg.NewPtrMetadataResponse()
		for _, t := range body.Topics {
			resp.Topics = append(resp.Topics, failedTopic(t.Topic, t.TopicID, kerr.TopicAuthorizationFailed))
		}
		return resp
	case *kmsg.DeleteRecordsRequest:
		resp := kmsg.NewPtrDeleteRecordsResponse()
		for _, t := range body.Topics {
			topic := kmsg.DeleteRecordsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.DeleteRecordsResponseTopicPartition{Partition: p.Partition, ErrorCode: code, LowWatermark: -1})
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp
	case *kmsg.ListOffsetsRequest:
		resp := kmsg.NewPtrListOffsetsResponse()
		for _, t := range body.Topics {
			topic := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				part := kmsg.NewListOffsetsResponseTopicPartition()
				part.Partition, part.ErrorCode = p.Partition, code
				topic.Partitions = append(topic.Partitions, part)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp
	case *kmsg.OffsetForLeaderEpochRequest:
		resp := kmsg.NewPtrOffsetForLeaderEpochResponse()
		for _, t := range body.Topics {
			topic := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				part := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
				part.Partition, part.ErrorCode = p.Partition, code
				topic.Partitions = append(topic.Partitions, part)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp
	}
	return errorResponse(body, kerr.ClusterAuthorizationFailed)
}
