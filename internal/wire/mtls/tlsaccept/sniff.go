package tlsaccept

import (
	"io"
	"net"
)

const (
	// handshakeRecord is the first byte of a TLS client. No HTTP method starts with it, and a Kafka request that did
	// would be larger than 352 MiB.
	handshakeRecord = 0x16
	headBytes       = 512
)

// Sniff waits for the client's first bytes and reports whether they start a TLS handshake. Reading from replay returns
// these bytes and then the rest. Writers can keep using conn, which for a *net.TCPConn retains sendfile and writev.
func Sniff(conn net.Conn) (replay net.Conn, isTLS bool, err error) {
	head := make([]byte, headBytes)
	n, err := io.ReadAtLeast(conn, head, 1)
	if err != nil {
		return nil, false, err
	}
	return &replayConn{Conn: conn, head: head[:n]}, head[0] == handshakeRecord, nil
}

type replayConn struct {
	net.Conn
	head []byte
}

func (c *replayConn) Read(b []byte) (int, error) {
	if len(c.head) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.head)
	c.head = c.head[n:]
	return n, nil
}
