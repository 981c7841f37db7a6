package kraft

import (
	"context"
	"errors"
	"net"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// suspects finds out which brokers are gone before their sessions end (docs/adr/0020: a session is shortened for a node whose
// connection was reset and that refuses a new one). The connection of a broker's heartbeats ended: its INTERNAL
// endpoint is dialed. When it refuses, a few times within a moment, and nothing is heard of the broker meanwhile, the
// controller is told. A controller that has just begun to lead dials all of them: it had no connection that could break.
//
// Only a refusal counts, for it says that the host is there and nobody listens. A time-out, an address without a host or
// a name that does not resolve say nothing: the session's end decides. A healthy node whose connections were reset
// takes the first dial, and sends its next heartbeat at once.
type suspects struct {
	loop   *controllerLoop
	dialer *wire.Dialer
	image  func() *metadata.Image

	mu      sync.Mutex
	ctx     context.Context
	running loop.Group
	conns   map[context.Context]contact // of heartbeats, by the context that ends with the connection
	probing map[contact]bool
}

// The refusals that count, and the time between them: together much less than the quarter of a second after which clients
// ask again who leads, and longer than a node takes to send its heartbeat by a new connection.
const (
	suspectDials   = 3
	suspectPause   = 40 * time.Millisecond
	suspectTimeout = 500 * time.Millisecond
	// suspectAtOnce bounds the dials under way of a controller that begins to lead.
	suspectAtOnce = 32
)

func newSuspects(loop *controllerLoop, dialer *wire.Dialer, image func() *metadata.Image) *suspects {
	return &suspects{loop: loop, dialer: dialer, image: image, conns: map[context.Context]contact{}, probing: map[contact]bool{}}
}

func (s *suspects) start(ctx context.Context, running *sync.WaitGroup) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ctx = ctx
	s.running.StopWith(ctx, running)
}

// heard notes by which connection a heartbeat came; conn ends with it.
func (s *suspects) heard(conn context.Context, who contact) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, known := s.conns[conn]
	s.conns[conn] = who // the epoch may be a newer one
	if !known {
		context.AfterFunc(conn, func() { s.lost(conn) })
	}
}

func (s *suspects) lost(conn context.Context) {
	s.mu.Lock()
	who := s.conns[conn]
	delete(s.conns, conn)
	s.mu.Unlock()
	s.suspect(who, s.loop.clock.Now(), nil)
}

// suspectAll is for a controller that begins to lead.
func (s *suspects) suspectAll() {
	since := s.loop.clock.Now()
	turns := make(chan struct{}, suspectAtOnce)
	for b := range s.image().Brokers() {
		if !b.Fenced {
			s.suspect(contact{b.ID, b.Epoch}, since, turns)
		}
	}
}

// suspect dials a broker beside everything else. since is when it may have gone.
func (s *suspects) suspect(who contact, since ident.Instant, turns chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx == nil || s.ctx.Err() != nil || s.probing[who] {
		return
	}
	s.probing[who] = true
	s.running.Go(func() {
		if turns != nil {
			turns <- struct{}{}
			defer func() { <-turns }()
		}
		gone := s.refuses(who)
		s.mu.Lock()
		delete(s.probing, who)
		s.mu.Unlock()
		if gone {
			s.loop.unreachable(who, since)
		}
	})
}

// refuses says whether the broker refuses connections, each time.
func (s *suspects) refuses(who contact) bool {
	for n := range suspectDials {
		if n > 0 {
			timer := time.NewTimer(suspectPause)
			select {
			case <-s.ctx.Done():
				timer.Stop()
				return false
			case <-timer.C:
			}
		}
		b, ok := s.image().Broker(who.id)
		if !ok || b.Epoch != who.brokerEpoch || b.Fenced {
			return false
		}
		at, ok := b.Endpoint(string(wire.Internal))
		if !ok {
			return false
		}
		ctx, cancel := context.WithTimeout(s.ctx, suspectTimeout)
		conn, err := s.dialer.Dial(ctx, net.JoinHostPort(at.Host, strconv.Itoa(int(at.Port))))
		cancel()
		if err == nil {
			conn.Close()
			return false
		}
		// A proxy on the way takes a connection and resets it when it finds nobody behind.
		if !ctrlclient.ConnectionRefused(err) && !errors.Is(err, syscall.ECONNRESET) {
			return false
		}
	}
	return true
}
