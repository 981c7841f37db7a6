package kafkaapi

import (
	"bytes"
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/admission"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// forwardedRequests are requests of every forwarded kind, each about one thing, with where its answer has its code.
func forwardedRequests() map[kmsg.Request]func(kmsg.Response) int16 {
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{Topic: "orders"})
	remove := kmsg.NewPtrDeleteTopicsRequest()
	remove.TopicNames = []string{"orders"} // before version 6
	remove.Topics = append(remove.Topics, kmsg.DeleteTopicsRequestTopic{Topic: kmsg.StringPtr("orders")})
	grow := kmsg.NewPtrCreatePartitionsRequest()
	grow.Topics = append(grow.Topics, kmsg.CreatePartitionsRequestTopic{Topic: "orders", Count: 2})
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = append(alter.Resources, kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders"})
	replace := kmsg.NewPtrAlterConfigsRequest()
	replace.Resources = append(replace.Resources, kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders"})
	elect := kmsg.NewPtrElectLeadersRequest()
	elect.Topics = append(elect.Topics, kmsg.ElectLeadersRequestTopic{Topic: "orders", Partitions: []int32{0}})
	reassign, moving := nodetest.Reassignment("orders", 0, 1, 2), kmsg.NewPtrListPartitionReassignmentsRequest()
	quotas := &kmsg.AlterClientQuotasRequest{Entries: make([]kmsg.AlterClientQuotasRequestEntry, 1)}
	scram := &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: make([]kmsg.AlterUserSCRAMCredentialsRequestDeletion, 1)}
	update := kmsg.NewPtrUpdateFeaturesRequest()
	unregister := kmsg.NewPtrUnregisterBrokerRequest()
	describe := kmsg.NewPtrDescribeQuorumRequest()
	addVoter, removeVoter := kmsg.NewPtrAddRaftVoterRequest(), kmsg.NewPtrRemoveRaftVoterRequest()
	createACLs := &kmsg.CreateACLsRequest{Creations: make([]kmsg.CreateACLsRequestCreation, 1)}
	deleteACLs := &kmsg.DeleteACLsRequest{Filters: make([]kmsg.DeleteACLsRequestFilter, 1)}
	all := map[kmsg.Request]func(kmsg.Response) int16{
		create:     func(r kmsg.Response) int16 { return r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode },
		remove:     func(r kmsg.Response) int16 { return r.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode },
		grow:       func(r kmsg.Response) int16 { return r.(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode },
		alter:      func(r kmsg.Response) int16 { return r.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode },
		replace:    func(r kmsg.Response) int16 { return r.(*kmsg.AlterConfigsResponse).Resources[0].ErrorCode },
		quotas:     func(r kmsg.Response) int16 { return r.(*kmsg.AlterClientQuotasResponse).Entries[0].ErrorCode },
		scram:      func(r kmsg.Response) int16 { return r.(*kmsg.AlterUserSCRAMCredentialsResponse).Results[0].ErrorCode },
		elect:      func(r kmsg.Response) int16 { return r.(*kmsg.ElectLeadersResponse).ErrorCode },
		reassign:   func(r kmsg.Response) int16 { return r.(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode },
		moving:     func(r kmsg.Response) int16 { return r.(*kmsg.ListPartitionReassignmentsResponse).ErrorCode },
		update:     func(r kmsg.Response) int16 { return r.(*kmsg.UpdateFeaturesResponse).ErrorCode },
		unregister: func(r kmsg.Response) int16 { return r.(*kmsg.UnregisterBrokerResponse).ErrorCode },
		describe:   func(r kmsg.Response) int16 { return r.(*kmsg.DescribeQuorumResponse).ErrorCode },

		createACLs: func(r kmsg.Response) int16 { return r.(*kmsg.CreateACLsResponse).Results[0].ErrorCode },
		deleteACLs: func(r kmsg.Response) int16 { return r.(*kmsg.DeleteACLsResponse).Results[0].ErrorCode },

		addVoter:    func(r kmsg.Response) int16 { return r.(*kmsg.AddRaftVoterResponse).ErrorCode },
		removeVoter: func(r kmsg.Response) int16 { return r.(*kmsg.RemoveRaftVoterResponse).ErrorCode },
	}
	for req := range all {
		row, _ := wire.TableFor(wire.External).Lookup(req.Key())
		req.SetVersion(row.Max)
	}
	return all
}

func TestRefusalPutsTheCodeWhereEachKindHasIt(t *testing.T) {
	seen := map[kmsg.Key]bool{}
	for req, code := range forwardedRequests() {
		key := kmsg.Key(req.Key())
		seen[key] = true
		resp := peerRoute(req).reject(req, kerr.ClusterAuthorizationFailed)
		if resp.Key() != req.Key() {
			t.Errorf("%s is answered by a %s", key.Name(), kmsg.NameForKey(resp.Key()))
		} else if got := code(resp); got != kerr.ClusterAuthorizationFailed.Code {
			t.Errorf("%s: code %d", key.Name(), got)
		}
		// What a controller that is not in charge answers must be told from a decision: the data node tries the next.
		other := exec.NotController(req)
		switch r := other.(type) { // these are the quorum's, which calls it otherwise
		case *kmsg.DescribeQuorumResponse:
			topic, p := kmsg.NewDescribeQuorumResponseTopic(), kmsg.NewDescribeQuorumResponseTopicPartition()
			p.ErrorCode = kerr.NotLeaderForPartition.Code
			topic.Partitions = append(topic.Partitions, p)
			r.Topics = append(r.Topics, topic)
		case *kmsg.AddRaftVoterResponse:
			r.ErrorCode = kerr.NotLeaderForPartition.Code
		case *kmsg.RemoveRaftVoterResponse:
			r.ErrorCode = kerr.NotLeaderForPartition.Code
		}
		if !isNotController(other) || isNotController(resp) {
			t.Errorf("%s: NOT_CONTROLLER is not recognised", key.Name())
		}
	}
	for _, key := range forwardedKeys() {
		if !seen[key] {
			t.Errorf("%s is forwarded and not looked at here", key.Name())
		}
	}
}

func TestForwardedRequestWithoutAControllerIsAnsweredInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBroker(t)
		for req, code := range forwardedRequests() {
			switch r := req.(type) {
			case *kmsg.CreateTopicsRequest:
				r.TimeoutMillis = 150
			case *kmsg.DeleteTopicsRequest:
				r.TimeoutMillis = 150
			default:
				continue
			}
			started := time.Now()
			answer := <-b.Send(t.Context(), req)
			if got := code(answer); got != kerr.NotController.Code {
				t.Errorf("%s: code %d", kmsg.NameForKey(req.Key()), got)
			}
			if took := time.Since(started); took < 150*time.Millisecond {
				t.Errorf("%s was given up after %v", kmsg.NameForKey(req.Key()), took)
			}
		}
		// A client that went away is not waited for.
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		for req := range forwardedRequests() {
			<-b.Send(gone, req)
		}
	})
}

func TestRequestThatIsTooLargeForTheControllerGetsAFinalErrorInEveryAPI(t *testing.T) {
	for req, code := range forwardedRequests() {
		resp := forwardingFailure(req, kerr.MessageTooLarge, peerRoute(req).reject)
		resp.SetVersion(req.GetVersion())
		if got, explained := code(resp), bytes.Contains(resp.AppendTo(nil), []byte(tooLargeForController)); got != kerr.PolicyViolation.Code || !explained {
			t.Errorf("%s: code %d, explained: %v", kmsg.NameForKey(req.Key()), got, explained)
		}
	}
}

// forwardTo makes a handler with the given memory limit the broker's controller. It returns the number of connections
// that the broker has opened to it.
func (b *testBroker) forwardTo(memoryLimit int64, handler wire.HandlerFunc) *atomic.Int32 {
	budget, connections := membudget.New(memoryLimit).Peers, new(atomic.Int32)
	server, err := wire.NewServer(wire.ServerConfig{
		Listener: wire.Controller, Handler: handler, Log: b.logger, Gate: admission.NewGate(budget), MaxRequestBytes: int32(budget.Bodies.Largest()),
		Principal: func(net.Conn) (wire.Principal, error) { connections.Add(1); return wire.Anonymous, nil },
	})
	if err != nil {
		b.T.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.T.Fatal(err)
	}
	go func() { _ = server.Serve(listener) }()
	b.forwarder.controllers = ctrlclient.New(ctrlclient.NewPool(&wire.Dialer{}), time.Minute)
	b.forwarder.controllers.SetLeader(raft.Leadership{Leader: 1000, Endpoints: []raft.Endpoint{{Host: "127.0.0.1", Port: uint16(listener.Addr().(*net.TCPAddr).Port)}}})
	b.T.Cleanup(func() { b.forwarder.controllers.Close(); server.Close() })
	return connections
}

func createTopicsRequest(topics, nameBytes int, timeoutMillis int32) kmsg.Request {
	topic := []kmsg.CreateTopicsRequestTopic{{Topic: strings.Repeat("t", nameBytes)}}
	return &kmsg.CreateTopicsRequest{Version: 7, Topics: slices.Repeat(topic, topics), TimeoutMillis: timeoutMillis}
}

func acceptCreation(envelope *wire.Request) {
	created := &kmsg.CreateTopicsResponse{Topics: make([]kmsg.CreateTopicsResponseTopic, 1)}
	envelope.Reply(&kmsg.EnvelopeResponse{ResponseData: wire.AppendResponse(nil, wire.Header{Key: created.Key(), Version: 7}, created)})
}

func expectCreation(t *testing.T, what string, response <-chan kmsg.Response, want int16) {
	t.Helper()
	if got := (<-response).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode; got != want {
		t.Errorf("%s: code %d, want %d", what, got, want)
	}
}

func TestRequestThatIsTooLargeForTheControllerKeepsTheSharedConnection(t *testing.T) {
	b := newTestBroker(t)
	connections := b.forwardTo(membudget.MinLimit, acceptCreation)
	expectCreation(t, "too large to decode", b.Send(t.Context(), createTopicsRequest(3500, 5, 60_000)), kerr.PolicyViolation.Code)
	expectCreation(t, "too large to read", b.Send(t.Context(), createTopicsRequest(200, 30_000, 60_000)), kerr.PolicyViolation.Code)
	expectCreation(t, "small", b.Send(t.Context(), createTopicsRequest(1, 5, 60_000)), 0)
	if n := connections.Load(); n != 1 {
		t.Errorf("%d connections, want 1", n)
	}
}

func TestShortTimeoutDoesNotFailAnotherClientsForwardedRequest(t *testing.T) {
	b, received := newTestBroker(t), make(chan *wire.Request, 2)
	b.forwardTo(membudget.MinLimit, func(req *wire.Request) { received <- req })
	patient := b.Send(t.Context(), createTopicsRequest(1, 5, 60_000))
	pending := <-received
	expectCreation(t, "timeout of 20 ms", b.Send(t.Context(), createTopicsRequest(1, 5, 20)), kerr.NotController.Code)
	acceptCreation(pending)
	expectCreation(t, "other client", patient, 0)
}

func forwardedKeys() (keys []kmsg.Key) {
	for _, entry := range new(Router).table() {
		if entry.forwarded != nil {
			keys = append(keys, entry.key)
		}
	}
	return keys
}

// What the router of a voter does not decide itself the controller decides; a key that it does not know would be
// answered with success and nothing in it.
func TestControllerKnowsWhateverIsPassedToIt(t *testing.T) {
	own := []kmsg.Key{kmsg.ApiVersions, kmsg.Fetch, kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch, kmsg.DescribeQuorum,
		kmsg.DescribeCluster, kmsg.DescribeConfigs, kmsg.Envelope, kmsg.FetchSnapshot, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter, kmsg.UpdateRaftVoter}
	core, err := controller.New(controller.Config{Random: rand.NewPCG(0, 0)})
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range wire.TableFor(wire.Controller) {
		if slices.Contains(own, kmsg.Key(row.Key)) {
			continue
		}
		if _, ok := core.Handle(0, kmsg.RequestForKey(row.Key)); !ok {
			t.Errorf("nobody decides %s", kmsg.NameForKey(row.Key))
		}
	}
	for _, key := range forwardedKeys() {
		if _, ok := wire.TableFor(wire.Controller).Lookup(int16(key)); !ok {
			t.Errorf("%s is forwarded to a listener that does not take it", kmsg.NameForKey(int16(key)))
		}
	}
}
