package ctrlclient

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// A request that is given up may have been carried out, so one is given up only when it is asking somebody who is not
// in charge.
func TestRequestWaitsForItsControllerUntilAnotherOneLeads(t *testing.T) {
	leads := func(id ident.NodeID, epoch ident.Epoch) raft.Leadership {
		return raft.Leadership{Leader: id, Epoch: epoch, Endpoints: []raft.Endpoint{{Host: "controller", Port: 1}}}
	}
	for name, c := range map[string]struct {
		then    []raft.Leadership
		givenUp bool
	}{
		"it leads again, in a later epoch": {[]raft.Leadership{leads(ident.NoNode, 2), leads(1000, 2), leads(1000, 3)}, false},
		"nobody is known to lead":          {[]raft.Leadership{leads(ident.NoNode, 2)}, false},
		"another one leads":                {[]raft.Leadership{leads(ident.NoNode, 2), leads(1001, 2)}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				asked := make(chan *wire.Request, 1)
				server, err := wire.NewServer(wire.ServerConfig{Listener: wire.Controller, Handler: wire.HandlerFunc(func(req *wire.Request) { asked <- req })})
				if err != nil {
					t.Fatal(err)
				}
				pool := &wire.Pool{Dialer: &wire.Dialer{DialContext: func(context.Context, string, string) (net.Conn, error) {
					here, there := net.Pipe()
					server.ServeConn(there)
					return here, nil
				}}}
				defer server.Close()
				defer pool.Close()
				channel := New(pool, 2*time.Second)
				channel.SetLeader(leads(1000, 1))
				result := make(chan error, 1)
				go func() {
					_, err := channel.Request(t.Context(), LaneAdmin, kmsg.NewPtrDescribeClusterRequest())
					result <- err
				}()
				req := <-asked
				for _, l := range c.then {
					channel.SetLeader(l)
					synctest.Wait()
				}
				if c.givenUp {
					if err := <-result; !errors.Is(err, context.Canceled) {
						t.Errorf("got %v", err)
					}
					return
				}
				req.Reply(req.Body.ResponseKind())
				if err := <-result; err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestAbandonedRequestsCloseOnlyAConnectionThatStaysSilent(t *testing.T) {
	const timeout = 15 * time.Second
	for _, responds := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			received := make(chan *wire.Request, 3)
			server, err := wire.NewServer(wire.ServerConfig{Listener: wire.Controller, Handler: wire.HandlerFunc(func(req *wire.Request) { received <- req })})
			if err != nil {
				t.Fatal(err)
			}
			connections := 0
			client := New(&wire.Pool{Dialer: &wire.Dialer{DialContext: func(context.Context, string, string) (net.Conn, error) {
				connections++
				here, there := net.Pipe()
				server.ServeConn(there)
				return here, nil
			}}}, time.Hour)
			defer server.Close()
			defer client.Close()
			client.SetLeader(raft.Leadership{Leader: 1000, Endpoints: []raft.Endpoint{{Host: "controller", Port: 1}}})
			abandon := func() *wire.Request {
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(time.Second, cancel)
				if _, err := client.RequestWithin(ctx, LaneAdmin, timeout, kmsg.NewPtrDescribeClusterRequest()); !errors.Is(err, context.Canceled) {
					t.Fatalf("got %v", err)
				}
				return <-received
			}
			for _, req := range []*wire.Request{abandon(), abandon()} {
				if responds {
					req.Reply(req.Body.ResponseKind())
				}
			}
			virtualtime.Sleep(timeout)
			abandon()
			if kept := connections == 1; kept != responds {
				t.Errorf("the controller responds: %v; %d connections", responds, connections)
			}
		})
	}
}
