package tlsaccept

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
)

// MaxHandshakeBytes limits a client's side of the handshake, for which crypto/tls would buffer 256 KiB per message.
const MaxHandshakeBytes = 64 << 10

var errTooLarge = fmt.Errorf("the client's handshake exceeds the limit of %d bytes; send a shorter certificate chain", MaxHandshakeBytes)

// Handshake performs the server's handshake.
func Handshake(ctx context.Context, conn net.Conn, cfg *tls.Config) (*tls.Conn, error) {
	limited := &limitedConn{Conn: conn, remaining: MaxHandshakeBytes}
	secured := tls.Server(limited, cfg)
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	limited.lifted = true
	return secured, nil
}

type limitedConn struct {
	net.Conn
	remaining int
	lifted    bool
}

func (c *limitedConn) Read(b []byte) (int, error) {
	switch {
	case c.lifted:
		return c.Conn.Read(b)
	case c.remaining == 0:
		return 0, errTooLarge
	}
	n, err := c.Conn.Read(b[:min(len(b), c.remaining)])
	c.remaining -= n
	return n, err
}
