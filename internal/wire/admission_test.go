package wire

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire/admission"
	"github.com/highwater-io/highwater/pkg/membudget"
)

func reservedBytes(s *Server) int64 {
	b := s.cfg.Gate.Budget()
	return b.Bodies.Used() + b.Decoded.Used() + b.Fetches.Used() + b.Responses.Used() + b.Unsent.Used() + b.SendBuffers.Used()
}

// budgetedServer serves in-memory connections, with 1 MiB for each use and room for 8 connections.
type budgetedServer struct {
	*Server
	t        *testing.T
	metrics  *countingMetrics
	requests parked
}

// withBudgetedServer runs a test on a virtual clock and checks that all memory is returned.
func withBudgetedServer(t *testing.T, test func(*testing.T, *budgetedServer)) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		s := &budgetedServer{t: t, metrics: newCountingMetrics(), requests: make(parked, 16)}
		var err error
		s.Server, err = NewServer(ServerConfig{
			Listener: External, Handler: s.requests, Metrics: s.metrics, Log: slog.New(slog.DiscardHandler),
			Gate: admission.NewGate(membudget.Traffic{
				Bodies: membudget.NewPool(size), Decoded: membudget.NewPool(size), Responses: membudget.NewPool(size),
				Unsent: membudget.NewQuota(size), SendBuffers: membudget.NewQuota(size), Fetches: membudget.NewPool(size), MaxConnections: 8,
			}),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			s.Close()
			synctest.Wait()
			if n := reservedBytes(s.Server); n != 0 {
				t.Errorf("%d bytes are still reserved", n)
			}
		}()
		test(t, s)
	})
}

// connect opens a connection and sends as much of data as the server reads.
func (s *budgetedServer) connect(data []byte) *rawClient {
	client, server := net.Pipe()
	s.ServeConn(server)
	go func() { _, _ = client.Write(data) }()
	synctest.Wait()
	return &rawClient{s.t, client, kmsg.NewRequestFormatter()}
}

// advance moves the virtual clock and checks which connections were closed and how many requests were dispatched.
func (s *budgetedServer) advance(d time.Duration, dispatched int, closed ...CloseReason) {
	s.t.Helper()
	<-time.After(d)
	synctest.Wait()
	var got []CloseReason
	for len(s.metrics.closed) > 0 {
		got = append(got, <-s.metrics.closed)
	}
	if len(s.requests) != dispatched || !slices.Equal(got, closed) {
		s.t.Fatalf("%d requests dispatched and connections closed for %q, want %d and %q", len(s.requests), got, dispatched, closed)
	}
}

func (s *budgetedServer) next() *Request { return s.requests.next(s.t) }

func onWire(req kmsg.Request) []byte { return kmsg.NewRequestFormatter().AppendRequest(nil, req, 1) }

func produceOnWire(recordBytes int) []byte {
	return onWire(&kmsg.ProduceRequest{Version: 9, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, recordBytes)}}},
	}})
}

func responseOf(bytes int) *Response {
	return &Response{Segments: []Segment{{Bytes: make([]byte, bytes)}}}
}

func TestAnnouncedRequestReservesNothing(t *testing.T) {
	withBudgetedServer(t, func(t *testing.T, s *budgetedServer) {
		s.connect(produceOnWire(500_000)[:100])
		if n := reservedBytes(s.Server); n != 0 {
			t.Errorf("%d bytes reserved", n)
		}
		s.advance(DefaultBodyTimeout, 0, ClosedMalformed)
	})
}

func TestStalledUploadIsEvictedOnlyWhenItsMemoryIsNeeded(t *testing.T) {
	withBudgetedServer(t, func(_ *testing.T, s *budgetedServer) {
		stalled := s.connect(produceOnWire(500_000)[:400_000])
		s.connect(produceOnWire(100))
		s.advance(10*admission.StallTimeout, 1)
		s.next().NoReply()

		s.connect(produceOnWire(500_000))
		s.advance(admission.StallTimeout/10, 1, ClosedOverloaded)
		s.next().NoReply()
		stalled.expectEOF()
	})
}

func TestSteadyUploadAndSlowHandlerAreNotEvicted(t *testing.T) {
	withBudgetedServer(t, func(t *testing.T, s *budgetedServer) {
		request := produceOnWire(500_000)
		steady := s.connect(request[:100_000])
		waiting := s.connect(request)
		for part := range slices.Chunk(request[100_000:], 70_000) {
			s.advance(admission.StallTimeout/2, 0)
			if _, err := steady.Write(part); err != nil {
				t.Fatal(err)
			}
		}
		s.advance(DefaultBodyTimeout, 1, ClosedOverloaded)
		waiting.expectEOF()
		s.next().ReplyRaw(responseOf(1))
		steady.frame()
	})
}

func TestRequestThatExpandsPastTheBudgetIsNotDispatched(t *testing.T) {
	withBudgetedServer(t, func(_ *testing.T, s *budgetedServer) {
		s.connect(onWire(&kmsg.ProduceRequest{Version: 9, Topics: make([]kmsg.ProduceRequestTopic, 5000)}))
		s.advance(0, 0, ClosedOversized)
	})
}

func TestDelayedFetchCompletesEarlyAndDelaysNoOtherAPI(t *testing.T) {
	withBudgetedServer(t, func(_ *testing.T, s *budgetedServer) {
		fetch := fetchRequest(11)
		fetch.Topics = []kmsg.FetchRequestTopic{{Partitions: make([]kmsg.FetchRequestTopicPartition, 500)}}
		consumer := s.connect(onWire(fetch))
		delayed := s.next()
		delayed.OnMemoryPressure(func() { delayed.ReplyRaw(responseOf(1)) })
		s.connect(onWire(fetch))
		s.connect(onWire(&kmsg.ProduceRequest{Version: 9, Topics: make([]kmsg.ProduceRequestTopic, 1500)}))
		s.advance(0, 1)
		s.next().NoReply()

		s.advance(admission.PollTimeout, 1)
		consumer.frame()
		s.next().NoReply()
	})
}

func TestUnreadResponsesMakeRoom(t *testing.T) {
	for name, test := range map[string]struct {
		unreadFor time.Duration
		bytes     int
		evicted   int
	}{
		"a smaller response displaces a larger one":   {0, 500_000, 0},
		"an equal response does not":                  {0, 600_000, 1},
		"any response displaces one that has stalled": {admission.StallTimeout, 5_000_000, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withBudgetedServer(t, func(t *testing.T, s *budgetedServer) {
				clients := []*rawClient{s.connect(onWire(describeCluster())), s.connect(onWire(describeCluster()))}
				s.next().ReplyRaw(responseOf(600_000))
				s.advance(test.unreadFor, 1)
				s.next().ReplyRaw(responseOf(test.bytes))
				s.advance(0, 0, ClosedOverloaded)
				clients[1-test.evicted].frame()
				if _, err := clients[test.evicted].Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
					t.Errorf("connection %d: %v, want it closed", test.evicted, err)
				}
			})
		})
	}
}

func TestLentBytesDisplaceNoResponseAndReturnFromAStalledConnection(t *testing.T) {
	withBudgetedServer(t, func(t *testing.T, s *budgetedServer) {
		released := make(chan struct{}, 2)
		for range 2 {
			s.connect(onWire(describeCluster()))
			s.next().ReplyRaw(&Response{Segments: []Segment{{Bytes: make([]byte, 900_000), Lent: true}}, Release: func() { released <- struct{}{} }})
		}
		s.advance(lentTimeout-time.Second, 0)
		if s.advance(time.Second, 0, ClosedWriteFailed, ClosedWriteFailed); len(released) != 2 {
			t.Errorf("%d of 2 responses were released", len(released))
		}
	})
}

func TestLargeResponsesAreBuiltOneAtATime(t *testing.T) {
	withBudgetedServer(t, func(t *testing.T, s *budgetedServer) {
		granted := make(chan *Request, 2)
		for range 2 {
			s.connect(onWire(describeCluster()))
			r := s.next()
			go func() {
				if n, err := r.ReserveResponse(1 << 30); err != nil || n != 13<<16 {
					t.Errorf("granted %d bytes, %v", n, err)
				}
				granted <- r
			}()
		}
		for range 2 {
			if synctest.Wait(); len(granted) != 1 {
				t.Fatalf("%d reservations granted", len(granted))
			}
			(<-granted).NoReply()
		}
	})
}

func TestConnectionLimitEvictsTheLeastRecentlyActive(t *testing.T) {
	withBudgetedServer(t, func(_ *testing.T, s *budgetedServer) {
		var clients []*rawClient
		for range 8 {
			clients = append(clients, s.connect(nil))
			s.advance(time.Millisecond, 0)
		}
		s.connect(nil).expectEOF()
		s.advance(admission.StallTimeout, 0, ClosedOverloaded)

		clients[0].send(1, describeCluster())
		s.next().NoReply()
		s.connect(onWire(describeCluster()))
		s.advance(0, 1, ClosedOverloaded)
		s.next().NoReply()
		clients[1].expectEOF()
	})
}
