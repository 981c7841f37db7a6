package wire

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func startedPeer(t *testing.T, handler Handler) (*Pool, *Peer) {
	t.Helper()
	_, addr := startServer(t, ServerConfig{Listener: External, Handler: handler})
	pool := &Pool{}
	t.Cleanup(pool.Close)
	return pool, pool.Peer(addr, LaneCall)
}

func TestHandlerStartsTheNextRequest(t *testing.T) {
	_, peer := startedPeer(t, HandlerFunc(func(r *Request) {
		r.Reply(&kmsg.DescribeClusterResponse{ControllerID: r.CorrelationID})
	}))
	done := make(chan error, 1)
	var ids []int32
	var handler ResponseHandler
	handler = func(resp kmsg.Response, err error) {
		if err != nil || len(ids) == 100 {
			done <- err
			return
		}
		ids = append(ids, resp.(*kmsg.DescribeClusterResponse).ControllerID)
		peer.Start(t.Context(), describeCluster(), time.Minute, handler)
	}
	peer.Start(t.Context(), describeCluster(), time.Minute, handler)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if got := ids[99] - ids[0]; got != 99 {
		t.Fatalf("100 requests did not share a connection: correlation ids %v", ids)
	}
}

func TestRequestsThatWaitForAConnectionKeepTheirOrder(t *testing.T) {
	_, peer := startedPeer(t, HandlerFunc(func(r *Request) { r.Reply(&kmsg.DescribeClusterResponse{}) }))
	const requests = 50
	order := make(chan int, requests)
	for i := range requests {
		peer.Start(t.Context(), describeCluster(), time.Minute, func(_ kmsg.Response, err error) {
			if err != nil {
				t.Error(err)
			}
			order <- i
		})
	}
	for want := range requests {
		if got := <-order; got != want {
			t.Errorf("response %d is to request %d", want, got)
		}
	}
}

func TestStartReportsFailuresOnAnotherGoroutine(t *testing.T) {
	park := make(parked, 1)
	pool, peer := startedPeer(t, park)
	var caller sync.Mutex
	failures := make(chan error, 1)
	handler := func(_ kmsg.Response, err error) {
		caller.Lock()
		defer caller.Unlock()
		failures <- err
	}
	expect := func(want error, call func()) {
		t.Helper()
		caller.Lock()
		call()
		caller.Unlock()
		if err := <-failures; !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	peer.Start(t.Context(), describeCluster(), time.Minute, handler)
	defer park.next(t).NoReply()
	expect(ErrNotServed, func() { peer.Start(t.Context(), kmsg.NewPtrVoteRequest(), time.Minute, handler) })
	expect(ErrConnClosed, pool.Close)
	expect(ErrConnClosed, func() { peer.Start(t.Context(), describeCluster(), time.Minute, handler) })
}

func TestStartTimesOutEvenIfTheWriteBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		conn := newClientConn(near, "frozen", &Dialer{})
		defer conn.Close()
		conn.peer = TableFor(External)
		peer := &Peer{conn: conn}
		failures, start := make(chan error, 1), time.Now()
		peer.Start(context.Background(), describeCluster(), time.Minute, func(_ kmsg.Response, err error) { failures <- err })
		err := <-failures
		if !errors.Is(err, ErrConnClosed) || !strings.Contains(err.Error(), "timed out") || time.Since(start) != time.Minute {
			t.Fatalf("after %v: %v", time.Since(start), err)
		}
	})
}
