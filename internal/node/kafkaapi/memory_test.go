package kafkaapi

import (
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/admission"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/kafka/apitable"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// newBrokerWithSessionRoom returns a broker whose consumer sessions can hold 100 partitions in all.
func newBrokerWithSessionRoom(t *testing.T) *testBroker {
	b := newTestBroker(t)
	b.memory.Clients.Sessions = membudget.NewQuota(100 * apitable.FetchPartitionBytes)
	return b
}

func (b *testBroker) fetchInSession(id, epoch int32, partitions int) *kmsg.FetchResponse {
	req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, make([]int64, partitions)...)
	req.SessionID, req.SessionEpoch = id, epoch
	return (<-b.Send(b.T.Context(), req)).(*kmsg.FetchResponse)
}

func TestFetchIsServedWithoutASessionWhenSessionMemoryIsFull(t *testing.T) {
	b := newBrokerWithSessionRoom(t)
	first, second := b.fetchInSession(0, 0, 60), b.fetchInSession(0, 0, 60)
	if first.SessionID == 0 || second.SessionID != 0 || len(nodetest.FetchedPartitions(t, second)) != 60 {
		t.Fatalf("session ids %d and %d", first.SessionID, second.SessionID)
	}
	b.fetchInSession(first.SessionID, replication.FinalSessionEpoch, 0)
	if used := b.memory.Clients.Sessions.Used(); used != 0 {
		t.Errorf("%d bytes reserved after the session was closed", used)
	}
}

func TestSessionThatOutgrowsTheBudgetEnds(t *testing.T) {
	b := newBrokerWithSessionRoom(t)
	id := b.fetchInSession(0, 0, 60).SessionID
	nodetest.FetchedPartitions(t, b.fetchInSession(id, 1, 100))
	if code := b.fetchInSession(id, 2, 101).ErrorCode; code != kerr.FetchSessionIDNotFound.Code {
		t.Errorf("error code %d", code)
	}
	if used := b.memory.Clients.Sessions.Used(); used != 0 {
		t.Errorf("%d bytes reserved after the session ended", used)
	}
}

func TestIdleSessionYieldsItsMemory(t *testing.T) {
	b := newBrokerWithSessionRoom(t)
	idle := b.fetchInSession(0, 0, 60).SessionID
	b.fetch.sessions.clock = b.fetch.sessions.clock.Advanced(replication.DefaultSessionEviction + time.Second)
	if b.fetchInSession(0, 0, 60).SessionID == 0 {
		t.Error("no session was created")
	}
	if code := b.fetchInSession(idle, 1, 0).ErrorCode; code != kerr.FetchSessionIDNotFound.Code {
		t.Errorf("idle session: error code %d", code)
	}
}

func multiTenant(o *BrokerOptions) { o.MultiTenant = true }

func TestPrincipalLeavesSessionsForOthers(t *testing.T) {
	for name, c := range map[string]struct{ room, sessions int }{
		"memory": {100, 75},
		"slots":  {10_000, 750},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTestBroker(t, multiTenant)
			b.memory.Clients.Sessions = membudget.NewQuota(int64(c.room) * apitable.FetchPartitionBytes)
			fetch := func(principal string, id, epoch int32) int32 {
				req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)
				req.SessionID, req.SessionEpoch = id, epoch
				backends := Backends{Broker: b.Broker, Authorizer: wire.AllowAll{}}
				return roundTrip(t, backends, wire.External, wire.Principal{Type: "User", Name: principal}, req).(*kmsg.FetchResponse).SessionID
			}
			var ids []int32
			for id := fetch("hog", 0, 0); id != 0; id = fetch("hog", 0, 0) {
				ids = append(ids, id)
			}
			if other := fetch("other", 0, 0); len(ids) != c.sessions || other == 0 {
				t.Fatalf("one principal has %d sessions, want %d; another got the id %d", len(ids), c.sessions, other)
			}
			fetch("hog", ids[0], replication.FinalSessionEpoch)
			if fetch("hog", 0, 0) == 0 {
				t.Error("a closed session still counts towards the share")
			}
			b.fetch.sessions.clock = b.fetch.sessions.clock.Advanced(replication.DefaultSessionEviction + time.Second)
			if fetch("hog", 0, 0) == 0 || b.fetch.sessions.shares.Len() != 1 {
				t.Errorf("idle sessions still count: %v", b.fetch.sessions.shares)
			}
		})
	}
}

func TestRequestsDecompressInTheirPrincipalsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, done := newTestBroker(t, multiTenant), make(chan struct{})
		var admitted atomic.Int32
		load := func(principal string, bytes int) {
			req := wire.NewRequest(t.Context(), wire.Header{}, nil, wire.Principal{Name: principal}, nil, nil)
			req.Listener = wire.External
			job := b.produce.tenancy.decompressionJob(b.replicas, req)
			go func() { _ = job.WithBuffer(bytes, func([]byte) error { admitted.Add(1); <-done; return nil }) }()
			synctest.Wait()
		}
		for range 64 {
			load("hog", 1<<20)
		}
		hogs := admitted.Load()
		if load("other", 1<<20); admitted.Load() != hogs+1 {
			t.Errorf("a lookup waits behind %d of another principal", hogs)
		}
		close(done)
	})
}

func describeOrders(version int16, times int) *kmsg.DescribeConfigsRequest {
	resource := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders"}
	return &kmsg.DescribeConfigsRequest{
		Version: version, IncludeSynonyms: true, IncludeDocumentation: true,
		Resources: slices.Repeat([]kmsg.DescribeConfigsRequestResource{resource}, times),
	}
}

func TestDescribeConfigsFitsItsReservationInEveryVersion(t *testing.T) {
	b := newTestBroker(t)
	b.Apply(&metadata.TopicRecord{Name: "orders", TopicID: nodetest.OrdersID}, &metadata.ConfigRecord{
		ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "cleanup.policy", Value: new(strings.Repeat("delete,", 2000) + "delete"),
	})
	for version := int16(1); version <= 4; version++ {
		req := describeOrders(version, 130)
		resp := (<-b.Send(t.Context(), req)).(*kmsg.DescribeConfigsResponse)
		if len(resp.Resources) != 130 || len(resp.Resources[129].Configs) == 0 {
			t.Fatalf("v%d: %d resources, or the last has no configs", version, len(resp.Resources))
		}
		if size, reserved := int64(len(resp.AppendTo(nil))), b.configs.describedConfigsBytes(b.Committed, req); size > reserved {
			t.Errorf("v%d: response of %d bytes, %d reserved", version, size, reserved)
		}
	}
}

func TestDescribeConfigsRejectsResourcesPastTheResponseBudget(t *testing.T) {
	b := newTestBroker(t)
	b.Apply(&metadata.TopicRecord{Name: "orders", TopicID: nodetest.OrdersID})
	b.memory.Clients.Responses = membudget.NewPool(64 << 10)
	req := describeOrders(4, 100)
	resp := b.receive(b.pipeline(b.serve(b.configs.describeConfigs), req), req).(*kmsg.DescribeConfigsResponse)
	frame := resp.AppendTo(nil)
	if first, last := resp.Resources[0].ErrorCode, resp.Resources[99].ErrorCode; first != 0 || last != kerr.PolicyViolation.Code || len(frame) > 72<<10 {
		t.Errorf("error codes %d and %d in a response of %d bytes", first, last, len(frame))
	}
}

// serve puts a handler behind a server that uses the broker's budget for clients.
func (b *testBroker) serve(handler wire.HandlerFunc) *wire.Server {
	server, err := wire.NewServer(wire.ServerConfig{Listener: wire.External, Handler: handler, Gate: admission.NewGate(b.memory.Clients), Log: b.logger})
	if err != nil {
		b.T.Fatal(err)
	}
	b.T.Cleanup(server.Close)
	return server
}

// pipeline sends requests in one write on a new connection.
func (b *testBroker) pipeline(server *wire.Server, requests ...kmsg.Request) net.Conn {
	client, accepted := net.Pipe()
	server.ServeConn(accepted)
	var frames []byte
	for _, req := range requests {
		frames = append(frames, kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)...)
	}
	if _, err := client.Write(frames); err != nil {
		b.T.Fatal(err)
	}
	return client
}

func (b *testBroker) receive(conn net.Conn, req kmsg.Request) kmsg.Response {
	frame, err := nodetest.ReadFrame(conn)
	if err != nil {
		b.T.Fatal(err)
	}
	resp := req.ResponseKind()
	if _, err := wire.ParseResponse(frame[4:], resp); err != nil {
		b.T.Fatal(err)
	}
	return resp
}

func TestDelayedFetchRespondsEarlyWhenAnotherNeedsItsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBroker(t)
		b.Register()
		b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
		b.memory.Clients.Fetches = membudget.NewPool(6 << 10)
		server, req, began := b.serve(b.fetch.handle), nodetest.FetchRequest(nodetest.OrdersID, time.Hour, 1, 0), time.Now()
		first := b.pipeline(server, req)
		synctest.Wait()
		b.pipeline(server, req)
		nodetest.FetchedPartitions(t, b.receive(first, req))
		if waited := time.Since(began); waited != admission.PollTimeout {
			t.Errorf("responded after %v of virtual time", waited)
		}
	})
}

func TestPipelinedBatchDoesNotOvertakeOneThatTimedOutInValidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := newProducerTest(t)
		b.createOrders(nodetest.OrdersID)
		id := b.producerIDs.allocated.end.Load()
		produce := func(sequence int32) kmsg.Request {
			records := batch.NewBuilder(0, -1, 1000).Producer(id, 0, sequence).Append(nil, []byte("v")).Build()
			return &kmsg.ProduceRequest{Version: 12, Acks: -1, TimeoutMillis: 10_000, Topics: []kmsg.ProduceRequestTopic{
				{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}},
			}}
		}
		result := func(conn net.Conn) kmsg.ProduceResponseTopicPartition {
			return b.receive(conn, produce(0)).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		}
		server := b.serve(func(req *wire.Request) {
			b.produce.handle(req)
			b.producerIDs.allocated.advance(id + 1) // the metadata arrives between the two requests
		})
		conn := b.pipeline(server, produce(0), produce(1))
		if code := result(conn).ErrorCode; code != kerr.RequestTimedOut.Code {
			t.Fatalf("error code %d", code)
		}
		if _, err := nodetest.ReadFrame(conn); err == nil {
			t.Fatal("the pipelined request was handled")
		}
		conn = b.pipeline(server, produce(0), produce(1))
		for offset := range int64(2) {
			if p := result(conn); p.ErrorCode != 0 || p.BaseOffset != offset {
				t.Errorf("retry %d: error code %d, offset %d", offset, p.ErrorCode, p.BaseOffset)
			}
		}
	})
}
