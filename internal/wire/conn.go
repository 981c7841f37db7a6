package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire/admission"
)

// conn is one connection: a goroutine that reads requests and hands them on, and one that writes the answers
// in the order of the requests. A request that waits costs neither.
type conn struct {
	server    *Server
	net       net.Conn
	log       *slog.Logger
	principal Principal
	account   *admission.Account
	records   bool // see Request.BesideRecords; the reading goroutine's

	socket  net.Conn  // as accepted, below TLS
	in      io.Reader // net, preceded by any bytes that the handshake has read
	session atomic.Pointer[Session]
	expiry  *time.Timer // of the session; the reading goroutine's
	sasl    *saslState  // nil on a listener without SASL; the reading goroutine's

	observation observation

	accepted time.Time

	mutedUntil atomic.Pointer[time.Time] // see Request.Mute

	// ctx ends when the connection is gone; readCtx also when the server drains.
	ctx      context.Context
	cancel   context.CancelCauseFunc
	readCtx  context.Context
	stopRead context.CancelFunc
	slots    chan struct{} // one element for each request in flight
	wake     chan struct{}

	socketWriter socketWriter // used by the goroutine that has set writing

	mu         sync.Mutex
	queue      []*exchange // unanswered or unwritten, in order of arrival
	batch      []*exchange // taken from the queue by the goroutine that has set writing
	writing    bool
	readerDone bool
	drainCause error // see Request.CloseAfterReply
	rejection  error // of the login; it is the cause of any later close
	closed     bool
	reason     CloseReason
	err        error
}

// exchange is a request's place in the order of responses. It does not refer to the request, so that the decoded body
// can be collected while the response waits to be written.
type exchange struct {
	key, version int16
	received     time.Time
	requestBytes int64

	// Guarded by the connection's mutex.
	out      outgoing
	sent     int64 // bytes of out that Request.Flush has written or encrypted
	ready    bool
	complete func() // see Request.OnMemoryPressure
}

func newConn(s *Server, nc net.Conn) *conn {
	c := &conn{
		server: s, net: nc, socket: nc, in: nc, log: s.cfg.Log.With("remote", nc.RemoteAddr().String()), principal: Anonymous,
		slots: make(chan struct{}, s.cfg.MaxInFlight), wake: make(chan struct{}, 1), accepted: time.Now(),
	}
	c.ctx, c.cancel = context.WithCancelCause(context.WithValue(context.Background(), socketKey{}, nc))
	c.readCtx, c.stopRead = context.WithCancel(c.ctx)
	return c
}

// run serves the connection until it ends.
func (c *conn) run() {
	defer c.cancel(nil)
	defer c.stopExpiry()
	if err := c.admit(); err != nil {
		c.ended()
		return
	}
	defer c.account.Close()
	c.observe()
	defer c.observation.close()
	var writing sync.WaitGroup
	writing.Go(func() {
		c.writeLoop()
		c.closeDrained()
	})
	reason, err := c.readLoop()
	if reason == "" {
		c.mu.Lock()
		c.readerDone = true
		c.mu.Unlock()
		c.signal()
	} else {
		c.close(reason, err)
	}
	writing.Wait()
	c.ended()
}

// Evict closes the connection on behalf of another one, whose handler may hold locks and must not wait for it.
func (c *conn) Evict(err error) { go c.close(ClosedOverloaded, err) }

// CompleteDelayed calls the functions that handlers registered with Request.OnMemoryPressure.
func (c *conn) CompleteDelayed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.queue {
		if e.complete != nil {
			go e.complete()
			e.complete = nil
		}
	}
}

// drain ends reading; answers still go out.
func (c *conn) drain() {
	c.stopRead()
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.net.SetReadDeadline(time.Unix(1, 0))
}

// closeDrained closes a connection whose last response is written. It has no effect on one that is already closed.
func (c *conn) closeDrained() {
	c.mu.Lock()
	cause := c.drainCause
	c.mu.Unlock()
	switch {
	case isSASLError(cause):
		c.close(ClosedAuthentication, cause)
	case cause != nil:
		c.close(ClosedByHandler, cause)
	default:
		c.close(ClosedShutdown, nil)
	}
}

// setReadDeadline keeps the deadline in the past once the connection drains.
func (c *conn) setReadDeadline(after time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.readCtx.Err() == nil {
		_ = c.net.SetReadDeadline(time.Now().Add(after)) // fails only on a closed connection, which the read then tells
	}
}

// close ends the connection; the first reason counts. Answers that are ready are dropped, those to come are
// released as they come.
func (c *conn) close(reason CloseReason, err error) {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return
	}
	if c.rejection != nil {
		reason, err = ClosedAuthentication, c.rejection
	}
	c.closed, c.reason, c.err = true, reason, err
	dropped := c.queue
	c.queue = nil
	secured, isTLS := c.net.(*tlsConn)
	var ready []outgoing
	for _, r := range dropped {
		if r.ready {
			ready = append(ready, r.out)
		}
	}
	c.mu.Unlock()
	c.stopRead()                    // a revoked client must not be served while the alert is written
	if isTLS && len(dropped) == 0 { // with responses pending, the alert would hide the reset of Request.ResetOnClose
		_ = secured.Close()
	}
	c.socket.Close()
	if isTLS {
		secured.queue.discard()
	}
	c.cancel(reason.cause())
	for i := range ready {
		ready[i].release()
	}
}

func (c *conn) ended() {
	c.server.cfg.Metrics.ConnectionClosed(c.reason)
	if c.reportRejection() {
		return
	}
	level := slog.LevelDebug
	if c.err != nil {
		level = slog.LevelInfo
	}
	c.log.Log(context.Background(), level, "connection closed", "reason", string(c.reason), "error", c.err)
}

// finish puts a response into its place. Unless it is held, what is ready at the head is written.
func (c *conn) finish(e *exchange, out outgoing, held bool) {
	if out.failure == nil {
		out.failure = out.chargeTo(c.account)
	}
	if out.failure != nil {
		out.release()
		reason := ClosedByHandler
		if errors.Is(out.failure, admission.ErrOverloaded) {
			reason = ClosedOverloaded
		}
		c.close(reason, fmt.Errorf("%s version %d: %w", kmsg.NameForKey(e.key), e.version, out.failure))
		return
	}
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		out.release()
		return
	}
	e.out, e.ready, e.complete = out, true, nil
	atHead := len(c.queue) > 0 && c.queue[0] == e
	c.mu.Unlock()
	if atHead && !held {
		c.signal()
	}
}

// enqueue gives a request the next place in the order of responses.
func (c *conn) enqueue(e *exchange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.queue = append(c.queue, e); len(c.queue) == 1 {
		c.headChanged()
	}
}

// headChanged records whether responses now wait for a fetch, whose delay the client chooses. The mutex is held.
func (c *conn) headChanged() {
	if len(c.queue) > 0 && (c.queue[0].key == int16(kmsg.Fetch) || c.queue[0].key == int16(kmsg.ShareFetch)) {
		c.account.Begin(admission.Polling)
	} else {
		c.account.End(admission.Polling)
	}
}

func (c *conn) signal() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}
