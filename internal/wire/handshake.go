package wire

import (
	"context"
	"crypto/tls"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/wire/mtls/tlsaccept"
)

// open performs the TLS handshake, if any, and determines the principal.
func (c *conn) open() error {
	cfg := &c.server.cfg
	if cfg.TLS != nil {
		if err := c.handshake(); err != nil {
			return fmt.Errorf("TLS handshake: %w", err)
		}
	}
	p, err := cfg.Principal(c.net)
	if err != nil {
		return fmt.Errorf("authenticate: %w", err)
	}
	c.principal = p
	return nil
}

// handshake leaves c.net unwrapped for a plaintext client, whose responses are then sent with sendfile.
func (c *conn) handshake() error {
	cfg := &c.server.cfg
	stream := c.socket
	if cfg.AllowPlaintext {
		replay, isTLS, err := tlsaccept.Sniff(c.socket) // AuthenticationTimeout bounds the wait
		if err != nil {
			return err
		}
		if !isTLS {
			c.in = replay
			return nil
		}
		stream = replay
	}
	ctx, cancel := context.WithTimeout(c.readCtx, cfg.BodyTimeout)
	defer cancel()
	secured, err := tlsaccept.Handshake(ctx, stream, cfg.TLS)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.net, c.in = secured, secured
	return nil
}

// closeNotifyTimeout bounds the write of the close_notify alert, which blocks if the client has stopped reading.
const closeNotifyTimeout = 20 * time.Millisecond

// notifyClose tells a TLS client that the connection ends in order.
func (c *conn) notifyClose(secured *tls.Conn) {
	timer := time.AfterFunc(closeNotifyTimeout, func() { _ = c.socket.Close() })
	defer timer.Stop()
	_ = secured.Close()
}
