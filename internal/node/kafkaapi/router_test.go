package kafkaapi

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestInvalidRouteTableFailsAtStartup(t *testing.T) {
	for name, c := range map[string]struct {
		change func(produce *route)
		want   string
	}{
		"no rule":        {func(r *route) { r.rule = rule{} }, "Produce has no authorization rule"},
		"partial rule":   {func(r *route) { r.rule = rule{cluster: wire.OpWrite, when: isReplicaFetch} }, "Produce has no authorization rule"},
		"no handler":     {func(r *route) { r.handle = nil }, "Produce on EXTERNAL has no handler"},
		"no listener":    {func(r *route) { r.key, r.on = kmsg.StopReplica, nil }, "StopReplica has no listener"},
		"no peer rule":   {func(r *route) { r.key, r.on = kmsg.Vote, nil }, "Vote on CONTROLLER has no peer rule"},
		"wrong listener": {func(r *route) { r.on = voters }, "Produce on CONTROLLER is not advertised"},
		"duplicate":      {func(r *route) { r.key = kmsg.Fetch }, "Fetch on EXTERNAL has 2 routes"},
	} {
		_, err := newRouter(Backends{}, func(r *Router) []route {
			table := r.table()
			c.change(&table[0])
			return table
		})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

// denied rejects one operation for every principal named ANONYMOUS, and allows everything else.
type denied wire.Operation

func (d denied) Authorize(p wire.Principal, op wire.Operation, _ wire.Resource) bool {
	if op == wire.OpClusterAction && wire.Operation(d) == wire.OpDescribe {
		op = wire.OpDescribe // it replaces Describe in OffsetForLeaderEpoch
	}
	return p != wire.Anonymous || op != wire.Operation(d)
}

// roundTrip routes a request and decodes the response.
func roundTrip(t *testing.T, backends Backends, listener wire.Listener, principal wire.Principal, body kmsg.Request) kmsg.Response {
	t.Helper()
	router, err := NewRouter(backends)
	if err != nil {
		t.Fatal(err)
	}
	resp, done := body.ResponseKind(), make(chan error, 1)
	req := wire.NewRequest(t.Context(), wire.Header{Key: body.Key(), Version: body.GetVersion()}, body, principal, backends.Authorizer, func(raw []byte, err error) {
		if err == nil {
			_, err = wire.ParseResponse(raw, resp)
		}
		done <- err
	})
	req.Listener = listener
	router.Handle(req)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	return resp
}

// hasCode reports whether an error code appears anywhere in a response.
func hasCode(resp kmsg.Response, code *kerr.Error) bool {
	return strings.Contains(fmt.Sprintf("%+v", resp), fmt.Sprintf("ErrorCode:%d ", code.Code))
}

// sampleRequest returns a request that names the topic orders if the API has per-topic errors.
func sampleRequest(key routeKey) kmsg.Request {
	samples := append(slices.Collect(maps.Keys(forwardedRequests())),
		describeOrders(0, 1),
		nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0),
		&kmsg.ProduceRequest{Acks: 1, Topics: []kmsg.ProduceRequestTopic{{TopicID: nodetest.OrdersID, Partitions: []kmsg.ProduceRequestTopicPartition{{}}}}},
		&kmsg.ListOffsetsRequest{Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "orders", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{}}}}},
		&kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "orders", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{}}}}},
		&kmsg.OffsetForLeaderEpochRequest{Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "orders", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{}}}}},
		&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}},
		&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 1, Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "orders"}}},
		&kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}},
		moveToDir("/data", "orders", 0),
		&kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{"g"}},
		&kmsg.OffsetCommitRequest{Topics: []kmsg.OffsetCommitRequestTopic{{TopicID: nodetest.OrdersID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}}}},
		&kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g"}}},
		&kmsg.DescribeGroupsRequest{Groups: []string{"g"}},
		&kmsg.ConsumerGroupDescribeRequest{Groups: []string{"g"}},
		&kmsg.DeleteGroupsRequest{Groups: []string{"g"}},
		&kmsg.ShareFetchRequest{GroupID: new("g")},
		&kmsg.ShareAcknowledgeRequest{GroupID: new("g")},
		&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"g"}},
		&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}}},
		&kmsg.ReadShareGroupStateRequest{Topics: []kmsg.ReadShareGroupStateRequestTopic{{Partitions: make([]kmsg.ReadShareGroupStateRequestTopicPartition, 1)}}},
		&kmsg.WriteShareGroupStateRequest{Topics: []kmsg.WriteShareGroupStateRequestTopic{{Partitions: make([]kmsg.WriteShareGroupStateRequestTopicPartition, 1)}}},
		&kmsg.InitProducerIDRequest{TransactionalID: new("t")},
		&kmsg.AddPartitionsToTxnRequest{Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "orders", Partitions: []int32{0}}}},
		&kmsg.TxnOffsetCommitRequest{Topics: []kmsg.TxnOffsetCommitRequestTopic{{TopicID: nodetest.OrdersID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{}}}}},
		&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"t"}},
		markerRequest(false),
		key.key.Request(),
	)
	req := samples[slices.IndexFunc(samples, func(r kmsg.Request) bool { return r.Key() == key.key.Int16() })]
	versions, _ := wire.TableFor(key.listener).Lookup(req.Key())
	if req.SetVersion(versions.Max); key == (routeKey{wire.External, kmsg.AddPartitionsToTxn}) {
		req.SetVersion(batchedAddVersion - 1)
	}
	return req
}

// checkedBy returns the operation that a rule requires of a sample request, and the error without it.
func checkedBy(r rule) (wire.Operation, *kerr.Error) {
	if r.resource != 0 {
		return r.resource, kerr.TopicAuthorizationFailed
	}
	return r.cluster, kerr.ClusterAuthorizationFailed
}

func TestEveryRouteEnforcesItsRule(t *testing.T) {
	b := newFetchTest(t)
	var open []string
	for key, entry := range b.API.(*Router).routes {
		if entry.rule.public {
			open = append(open, key.String())
			continue
		}
		if key.key == kmsg.ListGroups || key.key == kmsg.ListTransactions {
			continue // they filter instead: see TestListGroupsOmitsWhatTheClientMayNotDescribe and TestListTransactionsFilters
		}
		if entry.rule.alternative != 0 {
			continue // see TestMarkersNeedAlterOrClusterAction
		}
		if entry.rule.forwarding && entry.rule.resource != 0 {
			continue // the controller checks: see TestForwardedRequestIsAuthorizedForTheClient
		}
		op, want := checkedBy(entry.rule)
		if resp := roundTrip(t, Backends{Broker: b.Broker, Controller: newTestController(t), Authorizer: denied(op)}, key.listener, wire.Anonymous, sampleRequest(key)); !hasCode(resp, want) &&
			(entry.rule.resource == 0 || !hasCode(resp, kerr.GroupAuthorizationFailed) && !hasCode(resp, kerr.TransactionalIDAuthorizationFailed)) {
			t.Errorf("%s: %+v, want %s", key, resp, want.Message)
		}
	}
	slices.Sort(open)
	if want := []string{"DescribeCluster on EXTERNAL", "DescribeCluster on INTERNAL"}; !slices.Equal(open, want) {
		t.Errorf("routes that need no permission: %q, want %q", open, want)
	}
}

func TestReplicaFetchRequiresClusterAction(t *testing.T) {
	b := newTestBroker(t)
	b.Register(1)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nodetest.WithNode1)...)
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	rejected := func(without wire.Operation, listener wire.Listener, version int16, topic ident.UUID, replica int32) bool {
		req := nodetest.FetchRequest(topic, 0, 1, 1)
		req.Version, req.Topics[0].Topic = version, "orders"
		wire.SetFetchReplica(req, replica, 101)
		return hasCode(roundTrip(t, Backends{Broker: b.Broker, Authorizer: denied(without)}, listener, wire.Anonymous, req), kerr.ClusterAuthorizationFailed)
	}
	for _, listener := range brokers {
		for _, version := range []int16{4, 12, 16} {
			if !rejected(wire.OpClusterAction, listener, version, nodetest.OrdersID, 1) {
				t.Errorf("%s v%d: a follower was served", listener, version)
			}
			if rejected(wire.OpClusterAction, listener, version, nodetest.OrdersID, -1) {
				t.Errorf("%s v%d: a consumer was rejected", listener, version)
			}
		}
	}
	if !rejected(wire.OpClusterAction, wire.Internal, 16, ident.MetadataTopicID, -1) {
		t.Error("the metadata log was served")
	}
	b.ExpectOffset(replicas.TimestampLatest, 0, nil) // no rejected fetch moved the high watermark
	if rejected(wire.OpRead, wire.Internal, 16, nodetest.OrdersID, 1) {
		t.Error("a follower needs permission to read the topic")
	}
	b.ExpectOffset(replicas.TimestampLatest, 1, nil)
}

func TestForwardedRequestIsAuthorizedForTheClient(t *testing.T) {
	router, err := NewRouter(Backends{})
	if err != nil {
		t.Fatal(err)
	}
	for key, entry := range router.routes {
		if key.listener != wire.Controller {
			continue
		}
		body := sampleRequest(key)
		envelope := wire.NewEnvelope(wire.Header{Key: body.Key(), Version: body.GetVersion()}, body, wire.Anonymous, nil)
		broker := wire.Principal{Type: "User", Name: "broker"}
		op, want := checkedBy(entry.rule)
		outer := roundTrip(t, Backends{Controller: newTestController(t), Authorizer: denied(op)}, wire.Controller, broker, envelope).(*kmsg.EnvelopeResponse)
		if entry.forwarded == nil {
			if outer.ErrorCode != kerr.InvalidRequest.Code {
				t.Errorf("%s cannot be forwarded, but got error code %d", key, outer.ErrorCode)
			}
			continue
		}
		inner := body.ResponseKind()
		if _, err := wire.ParseResponse(outer.ResponseData, inner); err != nil || !hasCode(inner, want) {
			t.Errorf("%s: %+v, %v", key, inner, err)
		}
	}
}
