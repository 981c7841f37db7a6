package kafkaapi

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
)

// pipelineTest is a pipelined follower of one partition, whose requests the leader may hold for an hour.
type pipelineTest struct {
	*sessionTest
	inFlight []chan kmsg.Response
}

const testWindow = 3

// newPipelineTest has a full window at the leader. The high watermark waits only for this follower.
func newPipelineTest(t *testing.T) *pipelineTest {
	p := &pipelineTest{sessionTest: newSessionTest(t, 1, 2)}
	for range testWindow {
		p.request(1, 0)
	}
	return p
}

func (p *pipelineTest) request(stream fetchstream.ID, offset int64) {
	req := p.session.Request(time.Hour, map[int32]int64{0: offset})
	fetchstream.SetWindow(&req.UnknownTags, testWindow)
	fetchstream.SetStream(&req.Topics[0].Partitions[0].UnknownTags, stream)
	p.inFlight = append(p.inFlight, p.Send(p.T.Context(), req))
	synctest.Wait()
}

func (p *pipelineTest) write() {
	p.MustWrite("orders", 0, nodetest.OrdersID, "v")
	synctest.Wait()
}

// expect checks that the oldest request has a response, and that the next one has none.
func (p *pipelineTest) expect(want fetchstream.Span) {
	p.T.Helper()
	if len(p.inFlight[0]) == 0 || len(p.inFlight) > 1 && len(p.inFlight[1]) > 0 {
		p.T.Fatalf("want exactly one response, with %+v", want)
	}
	part := nodetest.FetchedPartitions(p.T, <-p.inFlight[0])[0]
	p.inFlight = p.inFlight[1:]
	if got := fetchstream.SpanOf(&part.UnknownTags); got != want || len(part.RecordBatches) > 0 != (want.Next > want.From) {
		p.T.Fatalf("got %+v with %d bytes, want %+v", got, len(part.RecordBatches), want)
	}
}

func TestPipelinedRequestsCarryRecordsInTurnAndAcknowledgeOnArrival(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipelineTest(t)
		acknowledged := func() ident.Offset {
			_, committed, _, _ := p.hostedReplica(nodetest.OrdersID, 0).Bounds(1)
			return committed
		}
		p.write()
		p.expect(fetchstream.Span{Stream: 1, From: 0, Next: 1})
		p.write()
		p.expect(fetchstream.Span{Stream: 1, From: 1, Next: 2})
		before := acknowledged()
		p.request(1, 1)
		if after := acknowledged(); before != 0 || after != 1 || len(p.inFlight[0]) > 0 {
			t.Fatalf("the high watermark moved from %d to %d, want from 0 to 1 without a response", before, after)
		}
		p.request(2, 1)
		p.expect(fetchstream.Span{Stream: 2, From: 1, Next: 2})
	})
}

func TestARequestBeyondTheWindowReleasesTheOldest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipelineTest(t)
		virtualtime.Sleep(time.Minute)
		p.request(1, 0)
		resp := (<-p.inFlight[0]).(*kmsg.FetchResponse)
		if held, ok := fetchstream.Held(&resp.UnknownTags); resp.ErrorCode != 0 || held != time.Minute || !ok {
			t.Errorf("code %d after %s, want success after the minute", resp.ErrorCode, held)
		}
		if len(p.inFlight[1]) > 0 {
			t.Error("the next request was released too")
		}
	})
}

func TestOnlyAResponseThatLeavesRecordsAnnouncesAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSessionTest(t, 1, 2)
		s.MustWrite("orders", 0, nodetest.OrdersID, "first")
		s.MustWrite("orders", 0, nodetest.OrdersID, "second")
		for offset, want := range []bool{true, false} {
			req := s.session.Request(time.Hour, map[int32]int64{0: int64(offset)})
			req.MaxBytes = 1
			fetchstream.SetWindow(&req.UnknownTags, testWindow)
			resp := (<-s.Send(t.Context(), req)).(*kmsg.FetchResponse)
			if got := fetchstream.Backlog(&resp.UnknownTags); got != want {
				t.Errorf("offset %d: the backlog is %t", offset, got)
			}
		}
	})
}

func TestAProbeGetsNoRecordsAndLeavesThemToTheNextRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSessionTest(t, 1, 2)
		s.MustWrite("orders", 0, nodetest.OrdersID, "v")
		for maxBytes := range int32(2) {
			req := s.session.Request(time.Hour, map[int32]int64{0: 0})
			req.MaxBytes = maxBytes
			fetchstream.SetWindow(&req.UnknownTags, testWindow)
			fetchstream.SetStream(&req.Topics[0].Partitions[0].UnknownTags, 1)
			began, bytes := time.Now(), 0
			for _, part := range nodetest.FetchedPartitions(t, <-s.Send(t.Context(), req)) {
				bytes += len(part.RecordBatches)
			}
			if waited := time.Since(began); waited > 0 || (bytes > 0) != (maxBytes > 0) {
				t.Errorf("MaxBytes %d: got %d bytes after %s", maxBytes, bytes, waited)
			}
		}
	})
}

func TestANewSessionEndsAllPipelinedRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipelineTest(t)
		full := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)
		wire.SetFetchReplica(full, 2, p.session.BrokerEpoch)
		full.SessionID, full.SessionEpoch = p.session.ID, 0
		<-p.Send(t.Context(), full)
		synctest.Wait()
		for i, response := range p.inFlight {
			if len(response) != 1 || (<-response).(*kmsg.FetchResponse).ErrorCode != kerr.FetchSessionIDNotFound.Code {
				t.Errorf("request %d did not get FETCH_SESSION_ID_NOT_FOUND", i)
			}
		}
	})
}
