package kafkaapi

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/quota"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// setQuota sets the default quota of users. 0 removes it.
func (b *testBroker) setQuota(key string, value float64) {
	b.Apply(&metadata.ClientQuotaRecord{
		Entity: []metadata.QuotaEntity{{EntityType: access.UserEntity}}, Key: key, Value: value, Remove: value == 0,
	})
}

// connect returns a function that sends a request on one client connection, and returns the response if there is one.
func (b *testBroker) connect() func(kmsg.Request) kmsg.Response {
	server, err := wire.NewServer(wire.ServerConfig{Listener: wire.External, Handler: b.API, Log: b.logger})
	if err != nil {
		b.T.Fatal(err)
	}
	b.T.Cleanup(server.Close)
	client, accepted := net.Pipe()
	server.ServeConn(accepted)
	return func(req kmsg.Request) kmsg.Response {
		b.T.Helper()
		if _, err := client.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)); err != nil {
			b.T.Fatal(err)
		}
		if produce, ok := req.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
			return nil
		}
		resp := req.ResponseKind()
		frame, err := nodetest.ReadFrame(client)
		if err == nil {
			_, err = wire.ParseResponse(frame[4:], resp)
		}
		if err != nil {
			b.T.Fatal(err)
		}
		return resp
	}
}

func TestProducerAboveItsQuotaIsAnsweredAndThenMuted(t *testing.T) {
	for _, tc := range []struct{ version, acks int16 }{{12, -1}, {3, 1}, {12, 0}} {
		synctest.Test(t, func(t *testing.T) {
			s := newSessionTest(t, 1, -1)
			s.setQuota(access.ProducerByteRate, 1000)
			send := s.connect()
			produce := &kmsg.ProduceRequest{Version: tc.version, Acks: tc.acks, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{{
				Topic:      "orders",
				Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.NewBuilder(0, -1, 1000).Append(nil, make([]byte, 12_000)).Build()}},
			}}}
			excess := len(kmsg.NewRequestFormatter().AppendRequest(nil, produce, 1)) - 4 - 10_000
			began := time.Now()
			if resp, ok := send(produce).(*kmsg.ProduceResponse); ok {
				if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 || int(resp.ThrottleMillis) != excess || time.Since(began) > 0 {
					t.Errorf("%+v: code %d and throttle time %d after %v, want %d immediately", tc, code, resp.ThrottleMillis, time.Since(began), excess)
				}
			}
			send(&kmsg.ApiVersionsRequest{})
			if muted := time.Since(began); muted.Milliseconds() != int64(excess) {
				t.Errorf("%+v: muted for %v, want %d ms", tc, muted, excess)
			}

			s.setQuota(access.ProducerByteRate, 0)
			began = time.Now()
			send(produce)
			if send(&kmsg.ApiVersionsRequest{}); time.Since(began) > 0 {
				t.Errorf("%+v: muted for %v without a quota", tc, time.Since(began))
			}
		})
	}
}

// throttledSession is a session with a quota that admits one record of 6,000 bytes in a window. 2 partitions have one each.
func throttledSession(t *testing.T, replica int32) *sessionTest {
	s := newSessionTest(t, 3, replica)
	s.setQuota(access.ConsumerByteRate, 1000)
	for partition := range int32(2) {
		s.MustWrite("orders", partition, nodetest.OrdersID, strings.Repeat("v", 6000))
	}
	return s
}

func partitionsWithRecords(resp kmsg.Response) (partitions []int32) {
	for _, topic := range resp.(*kmsg.FetchResponse).Topics {
		for _, p := range topic.Partitions {
			if len(p.RecordBatches) > 0 {
				partitions = append(partitions, p.Partition)
			}
		}
	}
	return partitions
}

func TestWithheldRecordsFollowInTheSameSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := throttledSession(t, -1)
		send := s.connect()
		if got := partitionsWithRecords(send(s.session.Request(0, nil))); !slices.Equal(got, []int32{0}) {
			t.Fatalf("the capped response has records of the partitions %v, want 0", got)
		}
		began := time.Now()
		withheld := send(s.session.Request(0, map[int32]int64{0: 1})).(*kmsg.FetchResponse)
		if withheld.ErrorCode != 0 || withheld.SessionID != s.session.ID || len(withheld.Topics) > 0 || withheld.ThrottleMillis != 1000 || time.Since(began) > 0 {
			t.Fatalf("got %+v after %v, want an immediate empty response in the session", withheld, time.Since(began))
		}
		next := withheld
		for next.ThrottleMillis > 0 && time.Since(began) < time.Minute {
			next = send(s.session.Request(0, nil)).(*kmsg.FetchResponse)
		}
		if got := partitionsWithRecords(next); !slices.Equal(got, []int32{1}) || time.Since(began) != 11*time.Second {
			t.Errorf("records of the partitions %v after %v, want 1 after a whole window", got, time.Since(began))
		}
		if _, told := nodetest.FetchedPartitions(t, next)[0]; !told {
			t.Error("the partition that the throttled request updated is not answered")
		}
	})
}

func TestThrottledFullFetchLeavesNoSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := throttledSession(t, -1)
		s.poll(0, nil)
		reserved := s.memory.Clients.Sessions.Used()
		full := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)
		full.SessionEpoch = 0
		resp := s.connect()(full).(*kmsg.FetchResponse)
		if resp.ErrorCode != 0 || resp.SessionID != 0 || len(resp.Topics) > 0 || resp.ThrottleMillis == 0 {
			t.Errorf("got %+v, want an empty response without a session", resp)
		}
		if n, used := s.fetch.sessions.cache.Len(), s.memory.Clients.Sessions.Used(); n != 1 || used != reserved {
			t.Errorf("%d sessions hold %d bytes, want only the earlier one with %d", n, used, reserved)
		}
	})
}

func TestFollowersHaveNoQuota(t *testing.T) {
	s := throttledSession(t, 1)
	for range 2 {
		resp := <-s.Send(t.Context(), s.session.Request(0, map[int32]int64{0: 0, 1: 0}))
		if got := partitionsWithRecords(resp); len(got) != 2 || resp.(*kmsg.FetchResponse).ThrottleMillis != 0 {
			t.Errorf("the follower got records of the partitions %v, want 2 partitions without a throttle time", got)
		}
	}
}

func throttleOf(resp kmsg.Response) int32 {
	millis, _ := resp.(kmsg.ThrottleResponse).Throttle()
	return millis
}

func TestClientAboveItsRequestQuotaIsServedAndThenMuted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSessionTest(t, 1, -1)
		s.MustWrite("orders", 0, nodetest.OrdersID, "v")
		s.setQuota(access.RequestPercentage, 1e-6) // less than the overhead of a request
		send, describe := s.connect(), &kmsg.MetadataRequest{Version: 12}
		if millis := throttleOf(send(describe)); millis != 0 {
			t.Errorf("the first request is throttled for %d ms", millis)
		}
		produce := func(acks int16) kmsg.Request { return &kmsg.ProduceRequest{Version: 12, Acks: acks} }
		began := time.Now()
		send(produce(0))
		for i, req := range []kmsg.Request{
			describe, produce(1), s.session.Request(0, nil), &kmsg.DescribeConfigsRequest{Version: 4},
		} {
			resp := send(req)
			if throttleOf(resp) != 1000 || time.Since(began) != time.Duration(i)*time.Second {
				t.Errorf("%T: a throttle time of %d ms after %v", req, throttleOf(resp), time.Since(began))
			}
			if req.Key() == kmsg.Fetch.Int16() && len(partitionsWithRecords(resp)) == 0 {
				t.Error("the fetch has no records")
			}
		}
		peer := roundTrip(t, Backends{Broker: s.Broker}, wire.Internal, wire.Anonymous, describe)
		if millis := throttleOf(peer); millis != 0 {
			t.Errorf("a peer is throttled for %d ms", millis)
		}
	})
}

func creating(version int16, partitions ...int32) *kmsg.CreateTopicsRequest {
	request := &kmsg.CreateTopicsRequest{Version: version}
	for _, n := range partitions {
		request.Topics = append(request.Topics, kmsg.CreateTopicsRequestTopic{
			Topic: fmt.Sprint("of-", n), NumPartitions: n, ReplicationFactor: 1,
		})
	}
	return request
}

func TestMutationQuotaAppliesToTheValidChangesOfClients(t *testing.T) {
	c := newTestController(t, &metadata.ClientQuotaRecord{
		Entity: []metadata.QuotaEntity{{EntityType: access.UserEntity}},
		Key:    access.ControllerMutationRate, Value: 1,
	})
	quotas := quota.NewLimiter(func() ident.Instant { return 0 }, slog.New(slog.DiscardHandler))
	quotas.Update(c.image)
	backends := Backends{Controller: c, Quotas: quotas}
	forwarded := func(principal wire.Principal, body kmsg.Request) kmsg.Response {
		envelope := wire.NewEnvelope(wire.Header{Key: body.Key(), Version: body.GetVersion()}, body, principal, nil)
		outer := roundTrip(t, backends, wire.Controller, wire.Anonymous, envelope)
		resp, err := forwardedResponse(outer, body, body.GetVersion())
		if err != nil {
			t.Fatal(err)
		}
		return resp
	}
	validating := creating(7, 500)
	validating.ValidateOnly = true
	growing := func(version int16, validateOnly bool) kmsg.Request {
		topics := []kmsg.CreatePartitionsRequestTopic{{Topic: "of-12", Count: 15}}
		return &kmsg.CreatePartitionsRequest{Version: version, Topics: topics, ValidateOnly: validateOnly}
	}
	deleting := func(version int16) kmsg.Request {
		return &kmsg.DeleteTopicsRequest{Version: version, TopicNames: []string{"of-12"}}
	}
	for _, step := range []struct {
		name     string
		request  kmsg.Request
		rejected bool
		seconds  int32
	}{
		{"validation", validating, false, 0},
		{"too large for a batch", creating(7, int32(c.Config().MaxRecords)), false, 0},
		{"the first topic overdraws 11 tokens", creating(6, 12, 1), true, 1},
		{"existing topic", creating(6, 12), false, 0},
		{"validation in debt", growing(3, true), false, 0},
		{"old CreateTopics", creating(5, 2), false, 3},
		{"CreatePartitions", growing(3, false), true, 3},
		{"old CreatePartitions", growing(2, false), false, 6},
		{"DeleteTopics", deleting(5), true, 6},
		{"old DeleteTopics", deleting(4), false, 21},
	} {
		resp := forwarded(alice, step.request)
		if hasCode(resp, kerr.ThrottlingQuotaExceeded) != step.rejected || throttleOf(resp) != step.seconds*1000 {
			t.Errorf("%s: got %+v", step.name, resp)
		}
	}
	if _, created := c.image.Topic("of-1"); created {
		t.Error("the rejected topic exists")
	}
	for name, resp := range map[string]kmsg.Response{
		"direct":             roundTrip(t, backends, wire.Controller, alice, creating(7, 20, 21)),
		"forwarded operator": forwarded(wire.Principal{Type: identity.OperatorType, Name: "alice"}, creating(7, 22, 23)),
	} {
		if hasCode(resp, kerr.ThrottlingQuotaExceeded) || throttleOf(resp) != 0 {
			t.Errorf("%s: got %+v", name, resp)
		}
	}
}

func TestBrokerMutesAClientThatTheControllerThrottles(t *testing.T) {
	b := newTestBroker(t)
	b.forwardTo(0, func(envelope *wire.Request) {
		resp := &kmsg.CreateTopicsResponse{ThrottleMillis: 100}
		data := wire.AppendResponse(nil, wire.Header{Key: resp.Key(), Version: 5}, resp)
		envelope.Reply(&kmsg.EnvelopeResponse{ResponseData: data})
	})
	send, began := b.connect(), time.Now()
	millis := throttleOf(send(creating(5, 1)))
	if send(&kmsg.ApiVersionsRequest{}); millis != 100 || time.Since(began) < 100*time.Millisecond {
		t.Errorf("a throttle time of %d ms, and muted for %v", millis, time.Since(began))
	}
}
