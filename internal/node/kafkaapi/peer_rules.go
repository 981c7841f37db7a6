package kafkaapi

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
)

// peerRule returns an error if a peer must not send a request. It applies before the authorizer, and also when
// authorization is off.
type peerRule func(from peer, body kmsg.Request) error

func typed[R kmsg.Request](check func(peer, R) error) peerRule {
	return func(from peer, body kmsg.Request) error { return check(from, body.(R)) }
}

var (
	errReadOnly  = errors.New("the viewer may not change the cluster")
	errNodesOnly = errors.New("only a node may send this request")
	errNoRecords = errors.New("only a node may fetch anything but the metadata log")
)

// anyPeer is for requests that change nothing.
func anyPeer(peer, kmsg.Request) error { return nil }

func anyNode(from peer, _ kmsg.Request) error { return from.isNode() }

// administrator admits the nodes and the operator. Node ids in such requests name their subject, not their sender.
func administrator(from peer, _ kmsg.Request) error {
	if from.role == identity.Viewer {
		return errReadOnly
	}
	return nil
}

// isNode requires a node, with the id that the request gives for its sender.
func (p peer) isNode(senders ...int32) error {
	if p.role != identity.Node {
		return errNodesOnly
	}
	for _, sender := range senders {
		if ident.NodeID(sender) != p.id {
			return fmt.Errorf("the request claims to come from node %d", sender)
		}
	}
	return nil
}

// readsAs allows the replica id of a consumer, and a node's own. It rejects Kafka's debugging replica, -2.
func (p peer) readsAs(replica int32) error {
	if ident.NodeID(replica) == ident.NoNode {
		return nil
	}
	return p.isNode(replica)
}

// queriesAs is readsAs for offsets. It allows -2, which versions without a replica id decode to.
func (p peer) queriesAs(replica int32) error { return p.readsAs(max(replica, int32(ident.NoNode))) }

func peerFetch(from peer, r *kmsg.FetchRequest) error {
	// A fetch without topics could continue a session.
	if from.role != identity.Node && (len(r.Topics) != 1 || !fetchesMetadataLog(r)) {
		return errNoRecords
	}
	// The field that a version does not have decodes to -1.
	return errors.Join(from.readsAs(r.ReplicaID), from.readsAs(r.ReplicaState.ID))
}

func peerMetadata(from peer, r *kmsg.MetadataRequest) error {
	byName := func(t kmsg.MetadataRequestTopic) bool { return t.Topic != nil }
	if (r.AllowAutoTopicCreation || r.Version < autoCreateFlagVersion) && slices.ContainsFunc(r.Topics, byName) {
		return administrator(from, r)
	}
	return nil
}

// peerMarkers lets the operator abort a transaction. Only its coordinator can know that it commits.
func peerMarkers(from peer, r *kmsg.WriteTxnMarkersRequest) error {
	if slices.ContainsFunc(r.Markers, func(m kmsg.WriteTxnMarkersRequestMarker) bool { return m.Committed }) {
		return from.isNode()
	}
	return administrator(from, r)
}

// peerVote ignores VoterID, which is the receiver, as it is in BeginQuorumEpoch.
func peerVote(from peer, r *kmsg.VoteRequest) error {
	var senders []int32
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			senders = append(senders, p.CandidateID)
		}
	}
	return from.isNode(senders...)
}

func peerBeginQuorumEpoch(from peer, r *kmsg.BeginQuorumEpochRequest) error {
	var senders []int32
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			senders = append(senders, p.LeaderID)
		}
	}
	return from.isNode(senders...)
}

func peerEndQuorumEpoch(from peer, r *kmsg.EndQuorumEpochRequest) error {
	var senders []int32
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			senders = append(senders, p.LeaderID)
		}
	}
	return from.isNode(senders...)
}

func peerFetchSnapshot(from peer, r *kmsg.FetchSnapshotRequest) error {
	return from.readsAs(r.ReplicaID)
}

func peerListOffsets(from peer, r *kmsg.ListOffsetsRequest) error {
	return from.queriesAs(r.ReplicaID)
}

func peerOffsetForLeaderEpoch(from peer, r *kmsg.OffsetForLeaderEpochRequest) error {
	return from.queriesAs(r.ReplicaID)
}

func peerAllocateProducerIDs(from peer, r *kmsg.AllocateProducerIDsRequest) error {
	return from.isNode(r.BrokerID)
}

func peerAlterPartition(from peer, r *kmsg.AlterPartitionRequest) error {
	return from.isNode(r.BrokerID)
}

func peerAssignReplicasToDirs(from peer, r *kmsg.AssignReplicasToDirsRequest) error {
	return from.isNode(r.BrokerID)
}

func peerBrokerHeartbeat(from peer, r *kmsg.BrokerHeartbeatRequest) error {
	return from.isNode(r.BrokerID)
}

func peerBrokerRegistration(from peer, r *kmsg.BrokerRegistrationRequest) error {
	return from.isNode(r.BrokerID)
}

func peerControllerRegistration(from peer, r *kmsg.ControllerRegistrationRequest) error {
	return from.isNode(r.ControllerID)
}

func peerUpdateRaftVoter(from peer, r *kmsg.UpdateRaftVoterRequest) error {
	return from.isNode(r.VoterID)
}
