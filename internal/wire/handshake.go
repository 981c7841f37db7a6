package wire

import (
	"context"
	"fmt"
	"net"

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
	p, err := cfg.Principal(c.transport())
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
	queue := &recordQueue{Conn: stream}
	secured, err := tlsaccept.Handshake(ctx, queue, cfg.TLS)
	if err != nil {
		return err
	}
	queue.start()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.net, c.in = &tlsConn{secured, queue}, secured
	return nil
}

// transport returns the connection for the callbacks of ServerConfig, which expect a *tls.Conn.
func (c *conn) transport() net.Conn {
	if secured, isTLS := c.net.(*tlsConn); isTLS {
		return secured.Conn
	}
	return c.net
}
