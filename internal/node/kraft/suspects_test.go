package kraft

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// suspectTest is a controller with one unfenced broker and what happens to whoever dials it.
type suspectTest struct {
	*loopTest
	suspects *suspects
	epoch    int64
	dials    int
}

func (s *suspectTest) image() *metadata.Image {
	got := make(chan *metadata.Image, 1)
	s.enqueue(func() { got <- s.exec.Appended() })
	return <-got
}

func (s *suspectTest) fenced() bool {
	b, _ := s.image().Broker(1)
	return b.Fenced
}

func (s *suspectTest) heartbeat() {
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.BrokerID, req.BrokerEpoch, req.CurrentMetadataOffset = 1, s.epoch, 1000
	<-s.ask(req)
}

// suspected runs f in a bubble. meet says what becomes of the nth dial.
func suspected(t *testing.T, meet func(n int) error, f func(t *testing.T, s *suspectTest)) {
	synctest.Test(t, func(t *testing.T) {
		s := &suspectTest{loopTest: loopOf(t)}
		var mu sync.Mutex
		server, err := wire.NewServer(wire.ServerConfig{Listener: wire.Internal, Handler: wire.HandlerFunc(func(*wire.Request) {})})
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		dialer := &wire.Dialer{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			mu.Lock()
			n := s.dials
			s.dials++
			mu.Unlock()
			switch err := meet(n); {
			case errors.Is(err, context.DeadlineExceeded):
				<-ctx.Done()
				return nil, ctx.Err()
			case err != nil:
				return nil, &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", err)}
			}
			here, there := net.Pipe()
			server.ServeConn(there)
			return here, nil
		}}
		s.suspects = newSuspects(s.controllerLoop, dialer, s.image)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		s.suspects.start(ctx, &running)
		defer running.Wait()
		defer cancel()
		registration := s.registration(1)
		listener := kmsg.NewBrokerRegistrationRequestListener()
		listener.Name, listener.Host, listener.Port = string(wire.Internal), "one", 2
		registration.Listeners = append(registration.Listeners, listener)
		s.epoch = s.registered(s.ask(registration)).BrokerEpoch
		s.heartbeat()
		if s.fenced() {
			t.Fatal("the broker is not unfenced")
		}
		f(t, s)
	})
}

func TestBrokerThatLostItsConnectionAndRefusesOthersIsFenced(t *testing.T) {
	refuse := func(int) error { return syscall.ECONNREFUSED }
	none := func(int) error { return nil }
	for name, c := range map[string]struct {
		meet func(n int) error
		then func(s *suspectTest)
		want bool
	}{
		"it refuses":                    {refuse, func(*suspectTest) {}, true},
		"a proxy finds nobody":          {func(int) error { return syscall.ECONNRESET }, func(*suspectTest) {}, true},
		"it takes the next one":         {none, func(*suspectTest) {}, false},
		"it refuses once":               {func(n int) error { return [2]error{syscall.ECONNREFUSED}[min(n, 1)] }, func(*suspectTest) {}, false},
		"it is heard of again":          {refuse, (*suspectTest).heartbeat, false},
		"nobody answers":                {func(int) error { return context.DeadlineExceeded }, func(*suspectTest) {}, false},
		"there is no way to its host":   {func(int) error { return syscall.EHOSTUNREACH }, func(*suspectTest) {}, false},
		"its network is not there":      {func(int) error { return syscall.ENETUNREACH }, func(*suspectTest) {}, false},
		"it is heard of before it ends": {refuse, func(s *suspectTest) { virtualtime.Sleep(50 * time.Millisecond); s.heartbeat() }, false},
	} {
		t.Run(name, func(t *testing.T) {
			suspected(t, c.meet, func(t *testing.T, s *suspectTest) {
				conn, lose := context.WithCancel(t.Context())
				for range 3 {
					s.suspects.heard(conn, contact{1, s.epoch})
				}
				virtualtime.Sleep(time.Second)
				lose()
				virtualtime.Sleep(time.Millisecond)
				c.then(s)
				virtualtime.Sleep(200 * time.Millisecond)
				synctest.Wait()
				if got := s.fenced(); got != c.want {
					t.Errorf("fenced %v, want %v, after %d dials", got, c.want, s.dials)
				}
				s.suspects.mu.Lock()
				defer s.suspects.mu.Unlock()
				if len(s.suspects.conns) != 0 {
					t.Errorf("%d connections are remembered", len(s.suspects.conns))
				}
			})
		})
	}
}

func TestControllerThatBeginsToLeadFencesBrokersThatRefuseConnections(t *testing.T) {
	for name, c := range map[string]struct {
		code error
		want bool
	}{"it refuses": {syscall.ECONNREFUSED, true}, "it is there": {nil, false}} {
		t.Run(name, func(t *testing.T) {
			suspected(t, func(int) error { return c.code }, func(t *testing.T, s *suspectTest) {
				virtualtime.Sleep(time.Second)
				image := s.image()
				s.led = s.suspects.suspectAll
				s.suspects.image = func() *metadata.Image { return image }
				s.leadership(raft.Leadership{Leader: 1000, Epoch: 2})
				next := s.log.set(func() { s.log.leads, s.log.end = 2, s.log.end+1 })
				s.becomeLeader(2, image, next, false)
				virtualtime.Sleep(200 * time.Millisecond)
				if got := s.fenced(); got != c.want {
					t.Errorf("fenced %v, want %v", got, c.want)
				}
			})
		})
	}
}
