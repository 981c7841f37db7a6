package kraft

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/lifecycle"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// heartbeatTest is a broker's life cycle and a controller that it reaches over pipes, in a test's own time.
type heartbeatTest struct {
	*lifecycle.Session
	t    *testing.T
	stop func()
	pool *wire.Pool

	mu   sync.Mutex
	seen []seenHeartbeat
	// meet says what becomes of the nth heartbeat; nil: it is answered.
	meet func(n int, heartbeat *kmsg.BrokerHeartbeatRequest) fate
}

type healthyStorage struct{}

func (healthyStorage) PreviousEpoch() int64 { return -1 }
func (healthyStorage) SaveEpoch(int64)      {}
func (healthyStorage) NeedsFence(bool) bool { return false }
func (healthyStorage) SlowDisk() bool       { return false }

func (healthyStorage) Positions([]logposition.Query) []logposition.Report { return nil }

func (healthyStorage) RecoveryProgress() string { return "" }

type seenHeartbeat struct {
	at      time.Time
	request kmsg.BrokerHeartbeatRequest
}

type fate int

const (
	heard fate = iota
	answerLost
	requestLost // the controller never sees it
	requestLate // by 150 ms
)

// register runs it in a bubble until the broker has asked to be registered.
func (h *heartbeatTest) register(loop *loopTest) {
	h.t.Helper()
	server, err := wire.NewServer(wire.ServerConfig{Listener: wire.Controller, Handler: wire.HandlerFunc(func(req *wire.Request) {
		if heartbeat, ok := req.Body.(*kmsg.BrokerHeartbeatRequest); ok {
			h.mu.Lock()
			h.seen = append(h.seen, seenHeartbeat{time.Now(), *heartbeat})
			n, meet := len(h.seen)-1, h.meet
			h.mu.Unlock()
			if meet != nil {
				switch meet(n, heartbeat) {
				case answerLost:
					loop.handle(req.Body, func(kmsg.Response) {})
					return
				case requestLost:
					return
				case requestLate:
					time.AfterFunc(150*time.Millisecond, func() { loop.handle(req.Body, func(resp kmsg.Response) { req.Reply(resp) }) })
					return
				}
			}
		}
		loop.handle(req.Body, func(resp kmsg.Response) { req.Reply(resp) })
	})})
	if err != nil {
		h.t.Fatal(err)
	}
	pool := &wire.Pool{Dialer: &wire.Dialer{DialContext: func(context.Context, string, string) (net.Conn, error) {
		here, there := net.Pipe()
		server.ServeConn(there)
		return here, nil
	}}}
	timing := config.DefaultTiming()
	controllers := ctrlclient.New(pool, timing.RequestTimeout)
	controllers.SetLeader(raft.Leadership{Leader: 1000, Epoch: 1, Endpoints: []raft.Endpoint{{Host: "controller", Port: 1}}})
	cfg := nodetest.BrokerConfig()
	cfg.NodeID, cfg.DirectoryID = 1, nodetest.UUID(9, 1)
	h.pool = pool
	h.Session = lifecycle.New(lifecycle.Options{
		Config: cfg, Logger: slog.New(slog.DiscardHandler), Dir: logdir.New(vfs.NewMem(), cfg.DataDir, 0), Incarnation: nodetest.Incarnation,
		Controller: controllers, Installing: func() bool { return false },
	})
	h.Attach(healthyStorage{})
	ctx, cancel := context.WithCancel(h.t.Context())
	var running sync.WaitGroup
	running.Go(func() { h.Run(ctx) })
	h.stop = func() {
		cancel()
		running.Wait()
		pool.Close()
		server.Close()
	}
	synctest.Wait()
}

// start runs it in a bubble until the broker is unfenced.
func (h *heartbeatTest) start(loop *loopTest) {
	h.t.Helper()
	h.register(loop)
	h.MetadataApplied(metadata.NewDelta(loop.appended()).Image(999, 1), true)
	for range 100 {
		virtualtime.Sleep(100 * time.Millisecond)
		if !h.Fenced() {
			return
		}
	}
	h.t.Fatal("the broker is not unfenced")
}

// from sets what becomes of the heartbeats from the next one on.
func (h *heartbeatTest) from(meet func(n int) fate) {
	h.mu.Lock()
	defer h.mu.Unlock()
	first := len(h.seen)
	h.meet = func(n int, _ *kmsg.BrokerHeartbeatRequest) fate { return meet(n - first) }
}

// loopOf runs a controller loop whose appends are committed at once.
func loopOf(t *testing.T) *loopTest {
	loop := newLoopTest(t)
	loop.log.proposing = func() { loop.committed(1 << 40) }
	loop.lead(1)
	return loop
}

// appended is the controller's image once what is queued is done.
func (l *loopTest) appended() *metadata.Image {
	image := make(chan *metadata.Image, 1)
	l.enqueue(func() { image <- l.exec.Appended() })
	return <-image
}

// KAFKA-13959: it is its own registration that a broker has to have applied, not the log's end, which moves on.
func TestBrokerAsksToBeUnfencedTheMomentItHasAppliedItsRegistration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loop := loopOf(t)
		h := &heartbeatTest{t: t}
		h.register(loop)
		defer h.stop()
		registered := loop.appended()
		virtualtime.Sleep(10*time.Second + time.Millisecond) // between two heartbeats
		if !h.Fenced() {
			t.Fatal("unfenced before it has applied anything")
		}
		h.MetadataApplied(registered, true)
		synctest.Wait()
		if h.Fenced() {
			t.Fatal("still fenced")
		}
	})
}

func TestControllerThatWasBusyForTwoSessionsFencesNobody(t *testing.T) { // KAFKA-15019
	synctest.Test(t, func(t *testing.T) {
		loop := loopOf(t)
		h := &heartbeatTest{t: t}
		h.start(loop)
		defer h.stop()
		loop.enqueue(func() { virtualtime.Sleep(2 * config.DefaultTiming().SessionTimeout) })
		// It is next in the queue: no heartbeat that came meanwhile could take a fencing back before it.
		if b, _ := loop.appended().Broker(1); b.Fenced {
			t.Fatal("the controller has fenced it")
		}
	})
}

func TestLostHeartbeatsDoNotFenceALiveBroker(t *testing.T) { // KAFKA-19294
	for name, meet := range map[string]func(n int) fate{
		"every second answer":         func(n int) fate { return fate(n % 2) },
		"every second request":        func(n int) fate { return fate(n%2) * requestLost },
		"two answers in a row":        func(n int) fate { return answerLost * fate(min(n%3, 1)) },
		"two requests in a row":       func(n int) fate { return requestLost * fate(min(n%3, 1)) },
		"all but one of five":         func(n int) fate { return requestLost * fate(min(n%5, 1)) },
		"all answers":                 func(int) fate { return answerLost },
		"one connection says nothing": func(n int) fate { return requestLost * fate(1-min(n%4, 1)) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				loop := loopOf(t)
				h := &heartbeatTest{t: t}
				h.start(loop)
				defer h.stop()
				h.from(meet)
				for range 600 {
					virtualtime.Sleep(100 * time.Millisecond)
					if b, _ := loop.appended().Broker(1); b.Fenced {
						t.Fatal("the controller has fenced it")
					}
				}
			})
		})
	}
}

// Where commits take longer than a heartbeat's interval every answer is late, and counts all the same.
func TestLateAnswersOfHeartbeatsCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loop := newLoopTest(t)
		loop.lead(1)
		stop := make(chan struct{})
		defer close(stop)
		go func() {
			for {
				select {
				case <-stop:
					return
				case <-time.After(50 * time.Millisecond):
				}
				end := loop.log.set(func() {})
				time.AfterFunc(1200*time.Millisecond, func() { loop.committed(end) })
			}
		}()
		h := &heartbeatTest{t: t}
		h.start(loop)
		defer h.stop()
		left := make(chan error, 1)
		go func() { left <- h.Shutdown(t.Context()) }()
		virtualtime.Sleep(3 * time.Second)
		synctest.Wait()
		select {
		case err := <-left:
			if err != nil {
				t.Fatal(err)
			}
		default:
			t.Fatal("the broker has not heard that it may stop")
		}
	})
}

// Heartbeats use separate connections, so a slow one from before the logs were open could arrive after the one that
// asks for unfencing.
func TestReadyBrokerIsNotFencedByItsEarlierHeartbeat(t *testing.T) {
	timing := config.DefaultTiming()
	for name, tc := range map[string]struct {
		first     fate
		endsAfter time.Duration
	}{
		"late request":  {requestLate, 150 * time.Millisecond},
		"lost request":  {requestLost, timing.RequestTimeout},
		"lost response": {answerLost, timing.RequestTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				loop := loopOf(t)
				h := &heartbeatTest{t: t, meet: func(n int, _ *kmsg.BrokerHeartbeatRequest) fate {
					return tc.first * fate(1-min(n, 1))
				}}
				h.register(loop)
				defer h.stop()
				h.MetadataApplied(loop.appended(), true)
				virtualtime.Sleep(tc.endsAfter - time.Millisecond)
				if h.Ready() == nil {
					t.Fatal("ready while the request to fence it is in flight")
				}
				virtualtime.Sleep(time.Millisecond)
				synctest.Wait()
				if err := h.Ready(); err != nil {
					t.Fatalf("not ready when that request has ended: %v", err)
				}
			})
		})
	}
}

func TestOvertakenHeartbeatDoesNotKeepABrokerUnfenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loop := loopOf(t)
		h := &heartbeatTest{t: t}
		h.start(loop)
		defer h.stop()
		h.from(func(n int) fate { return requestLate * fate(1-min(n, 1)) })
		h.Wake()
		synctest.Wait()
		h.MetadataApplied(loop.appended(), false)
		virtualtime.Sleep(150 * time.Millisecond)
		synctest.Wait()
		if b, _ := loop.appended().Broker(1); !b.Fenced {
			t.Fatal("the late heartbeat left the broker unfenced")
		}
	})
}

func TestShutdownIsAskedForAtOnce(t *testing.T) { // KAFKA-13167
	for name, meet := range map[string]fate{"idle": heard, "while another heartbeat has no answer": requestLost} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := &heartbeatTest{t: t}
				h.start(loopOf(t))
				defer h.stop()
				h.from(func(n int) fate { return meet * fate(1-min(n, 1)) })
				virtualtime.Sleep(600 * time.Millisecond)
				asked := time.Now()
				if err := h.Shutdown(t.Context()); err != nil {
					t.Fatal(err)
				}
				h.mu.Lock()
				defer h.mu.Unlock()
				for _, s := range h.seen {
					if s.request.WantShutdown {
						if took := s.at.Sub(asked); took >= 200*time.Millisecond {
							t.Errorf("asked after %v", took)
						}
						return
					}
				}
				t.Fatal("never asked")
			})
		})
	}
}

// A node whose heartbeats are answered needs one connection for them, and one whose connection breaks sends the next at
// once.
func TestBrokenConnectionIsReplacedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &heartbeatTest{t: t}
		h.start(loopOf(t))
		defer h.stop()
		virtualtime.Sleep(10 * time.Second)
		peer := h.pool.Peer("controller:1", ctrlclient.LaneHeartbeat)
		for range 20 {
			conn, err := peer.Conn(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			h.from(func(n int) fate { return requestLost * fate(1-min(n, 1)) })
			virtualtime.Sleep(520 * time.Millisecond) // one is on its way
			synctest.Wait()
			h.mu.Lock()
			before := len(h.seen)
			h.mu.Unlock()
			conn.Close()
			synctest.Wait()
			h.mu.Lock()
			after := len(h.seen)
			h.mu.Unlock()
			if after == before {
				t.Fatal("no heartbeat came at once")
			}
		}
	})
}
