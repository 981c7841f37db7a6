package mtls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"time"
)

// Secure performs the client's handshake on a connection to a node's CONTROLLER, INTERNAL or HTTP port. The server must
// have a node identity of the Store's ReplicaSet, and a certificate for the host in address (host:port). Secure closes
// conn if it fails. It fits wire.Dialer.Secure.
//
// In TLS 1.3, the server's rejection of the Store's own certificate is the error of the first read.
func (s *Store) Secure(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
	secured, err := s.handshake(ctx, conn, address)
	if err != nil {
		conn.Close()
		return nil, err
	}
	return secured, nil
}

// DialFunc opens a connection, like net.Dialer.DialContext.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// Dial returns a function that calls dial and then Secure. It fits http.Transport.DialTLSContext and kgo.Dialer.
func (s *Store) Dial(dial DialFunc) DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		if conn, err = s.Secure(ctx, conn, address); err != nil {
			return nil, fmt.Errorf("TLS handshake with %s: %w", address, err)
		}
		return conn, nil
	}
}

// handshakeTimeout also bounds a handshake whose context has no deadline, such as that of an http.Transport.
const handshakeTimeout = 10 * time.Second

func (s *Store) handshake(ctx context.Context, conn net.Conn, address string) (*clientConn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	m, err := s.material()
	if err != nil {
		return nil, err
	}
	secured := &clientConn{store: s, material: m}
	secured.Conn = tls.Client(conn, &tls.Config{
		MinVersion: tls.VersionTLS13, ServerName: host, RootCAs: m.cas.pool, Time: s.now,
		// Certificates would send nothing to a server that does not list the issuer, which hides the cause from its log.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return m.certificate, nil },
		VerifyConnection: func(state tls.ConnectionState) (err error) {
			secured.server, err = s.verify(state.PeerCertificates, x509.ExtKeyUsageServerAuth, peerCAs, s.serverIdentity)
			return err
		},
	})
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	return secured, secured.HandshakeContext(ctx)
}

// clientConn is a connection to a node.
type clientConn struct {
	*tls.Conn
	store    *Store
	material *material // at the handshake
	server   *Credential
}

// Close omits the close_notify alert, whose write blocks for seconds if the server has stopped reading. Kafka's and
// HTTP's framing detect truncation without it.
func (c *clientConn) Close() error { return c.NetConn().Close() }

// Stale reports whether the connection should be replaced before the next request: the Store has changed, so the server
// will eventually reject the certificate that it saw, or the server's certificate is no longer valid.
func (c *clientConn) Stale() bool {
	return c.store.current.Load() != c.material || c.server.Check() != nil
}
