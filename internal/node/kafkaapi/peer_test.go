package kafkaapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
)

var testPeers = []wire.Principal{
	{Type: "Node", Name: "1"}, {Type: "Node", Name: "2"}, {Type: "Operator", Name: "operator"}, {Type: "Viewer", Name: "viewer"},
}

// The sets of testPeers that may send a request.
const (
	noPeer         = ""
	onlyNode1      = "1"
	allNodes       = "1 2"
	administrators = "1 2 operator"
	allPeers       = "1 2 operator viewer"
)

func TestPeerPrincipals(t *testing.T) {
	for i, id := range []identity.Identity{mtlstest.Node(1), mtlstest.Node(2), mtlstest.Operator, mtlstest.Viewer} {
		if got, err := PeerPrincipal(id); got != testPeers[i] || err != nil {
			t.Errorf("%s: got %s, %v", id, got, err)
		}
	}
	if got, err := PeerPrincipal(mtlstest.User("1")); err == nil {
		t.Errorf("a User became %s", got)
	}
	for _, principal := range []wire.Principal{{}, {Type: "Node", Name: "-1"}, {Type: "Group", Name: "1"}} {
		if checkPeer(principal, kmsg.NewPtrDescribeClusterRequest()) == nil {
			t.Errorf("%s was admitted", principal)
		}
	}
}

type peerCase struct {
	request kmsg.Request
	want    string
}

// peerCases has at least 1 request for each API of the peer listeners. Wherever it can name its sender, that is node 1.
func peerCases() []peerCase {
	fetch := func(replica int32, topics ...ident.UUID) kmsg.Request {
		r := kmsg.NewPtrFetchRequest()
		wire.SetFetchReplica(r, replica, 7)
		for _, id := range topics {
			name := map[ident.UUID]string{ident.MetadataTopicID: ident.MetadataTopic, nodetest.OrdersID: "orders"}[id]
			r.Topics = append(r.Topics, kmsg.FetchRequestTopic{Topic: name, TopicID: id, Partitions: make([]kmsg.FetchRequestTopicPartition, 1)})
		}
		return r
	}
	vote := func(candidates ...int32) kmsg.Request {
		r := &kmsg.VoteRequest{VoterID: 2}
		for _, id := range candidates {
			r.Topics = append(r.Topics, kmsg.VoteRequestTopic{Partitions: []kmsg.VoteRequestTopicPartition{{CandidateID: id}}})
		}
		return r
	}
	listOffsets := func(replica int32) kmsg.Request {
		return &kmsg.ListOffsetsRequest{ReplicaID: replica, Topics: []kmsg.ListOffsetsRequestTopic{{Partitions: make([]kmsg.ListOffsetsRequestTopicPartition, 1)}}}
	}
	metadataLog, orders := ident.MetadataTopicID, nodetest.OrdersID
	cases := []peerCase{
		{fetch(1, orders), onlyNode1},
		{fetch(1, metadataLog), onlyNode1},
		{fetch(1), onlyNode1},
		{fetch(-1, metadataLog), allPeers},
		{fetch(-1, orders), allNodes},
		{fetch(-1, metadataLog, orders), allNodes},
		{fetch(-1), allNodes},
		{fetch(-2, orders), noPeer},
		{fetch(-2, metadataLog), noPeer},
		{&kmsg.FetchSnapshotRequest{ReplicaID: 1}, onlyNode1},
		{&kmsg.FetchSnapshotRequest{ReplicaID: -1}, allPeers},
		{listOffsets(1), onlyNode1},
		{listOffsets(-1), allPeers},
		{kmsg.NewPtrOffsetForLeaderEpochRequest(), allPeers},
		{&kmsg.MetadataRequest{AllowAutoTopicCreation: true}, allPeers},
		{&kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}, administrators},
		{kmsg.NewPtrEnvelopeRequest(), allNodes},
		{kmsg.NewPtrAddPartitionsToTxnRequest(), allNodes},
		{sampleRequest(routeKey{wire.Internal, kmsg.Produce}), allNodes},
		{kmsg.NewPtrInitializeShareGroupStateRequest(), allNodes},
		{sampleRequest(routeKey{wire.Internal, kmsg.ReadShareGroupState}), allNodes},
		{sampleRequest(routeKey{wire.Internal, kmsg.WriteShareGroupState}), allNodes},
		{markerRequest(true), allNodes},
		{markerRequest(false), administrators},
		{&kmsg.AllocateProducerIDsRequest{BrokerID: 1}, onlyNode1},
		{&kmsg.AlterPartitionRequest{BrokerID: 1}, onlyNode1},
		{&kmsg.AssignReplicasToDirsRequest{BrokerID: 1}, onlyNode1},
		{&kmsg.BrokerHeartbeatRequest{BrokerID: 1}, onlyNode1},
		{&kmsg.BrokerHeartbeatRequest{BrokerID: -1}, noPeer},
		{&kmsg.BrokerRegistrationRequest{BrokerID: 1}, onlyNode1},
		{&kmsg.ControllerRegistrationRequest{ControllerID: 1}, onlyNode1},
		{&kmsg.UpdateRaftVoterRequest{VoterID: 1}, onlyNode1},
		{vote(1), onlyNode1},
		{vote(1, 2), noPeer},
		{vote(), allNodes},
		{&kmsg.BeginQuorumEpochRequest{VoterID: 2, Topics: []kmsg.BeginQuorumEpochRequestTopic{{Partitions: []kmsg.BeginQuorumEpochRequestTopicPartition{{LeaderID: 1}}}}}, onlyNode1},
		{&kmsg.EndQuorumEpochRequest{Topics: []kmsg.EndQuorumEpochRequestTopic{{Partitions: []kmsg.EndQuorumEpochRequestTopicPartition{{LeaderID: 1}}}}}, onlyNode1},
	}
	// Kafka names each remaining API after what it does.
	for _, listener := range []wire.Listener{wire.Controller, wire.Internal} {
		for _, api := range wire.TableFor(listener).Without(kmsg.ApiVersions.Int16()) {
			if slices.ContainsFunc(cases, func(c peerCase) bool { return c.request.Key() == api.Key }) {
				continue
			}
			c := peerCase{sampleRequest(routeKey{listener, kmsg.Key(api.Key)}), administrators}
			if name := kmsg.NameForKey(api.Key); strings.HasPrefix(name, "Describe") || strings.HasPrefix(name, "List") {
				c.want = allPeers
			}
			cases = append(cases, c)
		}
	}
	return cases
}

// received returns a request as the server decodes it.
func received(t *testing.T, request kmsg.Request, version int16) kmsg.Request {
	request.SetVersion(version)
	body := kmsg.RequestForKey(request.Key())
	body.SetVersion(version)
	if err := body.ReadFrom(request.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	return body
}

func admittedPeers(body kmsg.Request) string {
	var names []string
	for _, principal := range testPeers {
		if checkPeer(principal, body) == nil {
			names = append(names, principal.Name)
		}
	}
	return strings.Join(names, " ")
}

func TestPeerRulesInEveryVersion(t *testing.T) {
	for i, c := range peerCases() {
		for _, listener := range []wire.Listener{wire.Controller, wire.Internal} {
			api, served := wire.TableFor(listener).Lookup(c.request.Key())
			for version := api.Min; served && version <= api.Max; version++ {
				body := received(t, c.request, version)
				name := fmt.Sprintf("case %d, %s v%d on %s", i, kmsg.NameForKey(api.Key), version, listener)
				if got := admittedPeers(body); got != c.want {
					t.Errorf("%s: admitted %q, want %q", name, got, c.want)
				}
				if err := checkPeer(wire.Anonymous, body); err != nil {
					t.Errorf("%s: a plaintext peer was rejected: %v", name, err)
				}
				for _, principal := range testPeers {
					if !strings.Contains(c.want, principal.Name) {
						wantPeerRejection(t, name, listener, principal, body)
					}
				}
			}
		}
	}
}

// wantPeerRejection uses a router without backends, so a request that got past its rule would panic.
func wantPeerRejection(t *testing.T, name string, listener wire.Listener, principal wire.Principal, body kmsg.Request) {
	t.Helper()
	reported := 0
	resp := roundTrip(t, Backends{OnPeerRejected: func(*wire.Request) { reported++ }}, listener, principal, body)
	codeless := body.Key() == kmsg.ElectLeaders.Int16() && body.GetVersion() == 0 // unless the request names partitions
	if reported != 1 || !codeless && !hasCode(resp, kerr.ClusterAuthorizationFailed) && !hasCode(resp, kerr.TopicAuthorizationFailed) {
		t.Errorf("%s from %s: reported %d times, with the response %+v", name, principal, reported, resp)
	}
}

func TestPeerRulesOfFieldsThatOnlySomeVersionsHave(t *testing.T) {
	byName := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}
	epoch := &kmsg.OffsetForLeaderEpochRequest{ReplicaID: 1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Partitions: make([]kmsg.OffsetForLeaderEpochRequestTopicPartition, 1)}}}
	contradictory := kmsg.NewPtrFetchRequest()
	contradictory.ReplicaID, contradictory.ReplicaState.ID = 1, 2
	for i, c := range []peerCase{
		{received(t, byName, 3), administrators}, // it always allows the creation of the topic
		{received(t, byName, 4), allPeers},
		{received(t, epoch, 3), onlyNode1},
		{contradictory, noPeer},
	} {
		if got := admittedPeers(c.request); got != c.want {
			t.Errorf("case %d: admitted %q, want %q", i, got, c.want)
		}
	}
	wantPeerRejection(t, "OffsetForLeaderEpoch", wire.Internal, testPeers[1], received(t, epoch, 3))
}

// peerRoute returns the route of a request on INTERNAL, or else on CONTROLLER.
func peerRoute(body kmsg.Request) route {
	router, err := NewRouter(Backends{})
	if err != nil {
		panic(err)
	}
	if entry, ok := router.routes[routeKey{wire.Internal, kmsg.Key(body.Key())}]; ok {
		return entry
	}
	return router.routes[routeKey{wire.Controller, kmsg.Key(body.Key())}]
}

func checkPeer(principal wire.Principal, body kmsg.Request) error {
	return peerRoute(body).peer.check(principal, body)
}
