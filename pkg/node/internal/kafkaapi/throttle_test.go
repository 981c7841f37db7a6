package kafkaapi

import (
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/clientquota"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/nodetest"
	"github.com/highwater-io/highwater/pkg/wire"
)

// setQuota sets the default quota of users. 0 removes it.
func (b *testBroker) setQuota(key string, bytesPerSecond float64) {
	b.Apply(&metadata.ClientQuotaRecord{
		Entity: []metadata.QuotaEntity{{EntityType: clientquota.User}}, Key: key, Value: bytesPerSecond, Remove: bytesPerSecond == 0,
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
			s.setQuota(clientquota.ProducerByteRate, 1000)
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

			s.setQuota(clientquota.ProducerByteRate, 0)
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
	s.setQuota(clientquota.ConsumerByteRate, 1000)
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
		if n, used := s.sessions.cache.Len(), s.memory.Clients.Sessions.Used(); n != 1 || used != reserved {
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
