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
//
// A response is handled by the goroutine that reads the connection, so a handler that starts the next request involves no
// other goroutine. It delays later responses, and must not close the pool or wait for a response on the same peer.
func (p *Peer) Start(ctx context.Context, req kmsg.Request, timeout time.Duration, handler ResponseHandler) {
	deadline := time.Now().Add(timeout)
	if conn, _ := p.current(); conn != nil {
		conn.start(req, deadline, handler)
		return
	}
	go func() {
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		if conn, err := p.Conn(ctx); err != nil {
			handler(nil, err)
		} else {
			conn.start(req, deadline, handler)
		}
	}()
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
