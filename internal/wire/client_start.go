package wire

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ResponseHandler receives the outcome of Peer.Start. The byte slices of resp are valid until it returns.
type ResponseHandler func(resp kmsg.Response, err error)

// Start sends req and returns without waiting for a connection or the response. It calls handler once, never on the
// caller's goroutine. If there is no response within timeout, the connection is closed. ctx limits only dialing.
// Requests are written in the order of the calls, also while the connection is being established.
//
// A response is handled by the goroutine that reads the connection, so a handler that starts the next request involves no
// other goroutine. It delays later responses, and must not close the pool or wait for a response on the same peer.
func (p *Peer) Start(ctx context.Context, req kmsg.Request, timeout time.Duration, handler ResponseHandler) {
	deadline := time.Now().Add(timeout)
	conn, _ := p.current()
	p.mu.Lock()
	previous := p.lastStart
	if conn != nil && previous == nil {
		p.mu.Unlock()
		conn.start(req, deadline, handler)
		return
	}
	written := make(chan struct{})
	p.lastStart = written
	p.mu.Unlock()
	go func() {
		defer p.started(written)
		if previous != nil {
			<-previous
		}
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		if conn, err := p.Conn(ctx); err != nil {
			go handler(nil, err)
		} else {
			conn.start(req, deadline, handler)
		}
	}()
}

// started lets the next Start write its request.
func (p *Peer) started(written chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastStart == written {
		p.lastStart = nil
	}
	close(written)
}

func (c *Conn) start(req kmsg.Request, deadline time.Time, handler ResponseHandler) {
	key := kmsg.Key(req.Key())
	expiry := time.AfterFunc(time.Until(deadline), func() { c.fail(fmt.Errorf("%s request timed out", key.Name())) })
	k := &call{pooled: true, handler: func(resp kmsg.Response, err error) {
		expiry.Stop()
		if err != nil {
			err = fmt.Errorf("%s to %s: %w", key.Name(), c.addr, err)
		}
		handler(resp, err)
	}}
	v, ok := c.Version(req.Key(), req.MaxVersion())
	if !ok {
		k.finish(ErrNotServed)
		return
	}
	req.SetVersion(v)
	if err := c.send(context.Background(), req, k, time.Time{}); err != nil { // expiry also ends a blocked write
		k.finish(err)
	}
}
