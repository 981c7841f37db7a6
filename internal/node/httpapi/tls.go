package httpapi

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/mtls/tlsaccept"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// TLS configures the certificates of a Server. The port always serves plaintext too, for the kubelet and Prometheus.
type TLS struct {
	Store *mtls.Store
	// Config is nil if the port serves only plaintext.
	Config *tls.Config
	// Required rejects clients without a certificate on all routes that are not public.
	Required bool
	// HidesNames keeps the names of topics, groups and principals out of the public routes, except for the viewer and
	// the operator.
	HidesNames bool
	// OnHandshakeFailed and OnForbidden report rejected clients.
	OnHandshakeFailed, OnForbidden func(remote string, err error)
}

// WithTLS adds TLS and the route that describes the certificates. Call it before Serve.
func (s *Server) WithTLS(t TLS) *Server {
	s.tls = t
	s.server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		return context.WithValue(ctx, connKey{}, conn)
	}
	s.handle("GET "+nodeapi.CertificatesPath, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(t.Store.Status())
	})
	return s
}

// Revalidate closes the connections whose certificate has expired or whose CA is no longer trusted.
func (s *Server) Revalidate() {
	s.connections.mu.Lock()
	open := slices.Clone(s.connections.open)
	s.connections.mu.Unlock()
	for _, conn := range open {
		if credential := credentialOn(conn); credential != nil && credential.Check() != nil {
			conn.Close()
		}
	}
}

type connKey struct{}

// credentialOf returns nil if the client presented no certificate.
func credentialOf(r *http.Request) *mtls.Credential {
	conn, _ := r.Context().Value(connKey{}).(net.Conn)
	return credentialOn(conn)
}

func credentialOn(conn net.Conn) *mtls.Credential {
	if mixed, ok := conn.(*mixedConn); ok {
		return mixed.credential.Load()
	}
	return nil
}

// mixedListener accepts TLS and plaintext connections.
type mixedListener struct {
	net.Listener
	tls *TLS
}

func (l mixedListener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	conn := &mixedConn{Conn: socket}
	conn.stream = sync.OnceValues(func() (net.Conn, error) { return conn.open(l.tls) })
	return conn, nil
}

// mixedConn detects the protocol and performs the handshake during its first Read, so that a silent client cannot block
// Accept, and the server's header timeout and connection limit apply. Close closes the socket and never blocks.
type mixedConn struct {
	net.Conn
	stream     func() (net.Conn, error)
	credential atomic.Pointer[mtls.Credential]
}

func (c *mixedConn) open(t *TLS) (net.Conn, error) {
	replay, isTLS, err := tlsaccept.Sniff(c.Conn)
	if err != nil || !isTLS {
		return replay, err
	}
	secured, err := c.handshake(replay, t)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) && !errors.Is(err, syscall.ECONNRESET) {
		t.OnHandshakeFailed(c.RemoteAddr().String(), err)
	}
	return secured, err
}

func (c *mixedConn) handshake(replay net.Conn, t *TLS) (net.Conn, error) {
	secured, err := tlsaccept.Handshake(context.Background(), replay, t.Config)
	if err != nil {
		return nil, err
	}
	if chain := secured.ConnectionState().PeerCertificates; len(chain) > 0 {
		credential, err := t.Store.VerifyPeer(chain)
		if err != nil {
			return nil, err
		}
		c.credential.Store(credential)
	}
	return secured, nil
}

func (c *mixedConn) Read(b []byte) (int, error) {
	stream, err := c.stream()
	if err != nil {
		return 0, err
	}
	return stream.Read(b)
}

func (c *mixedConn) Write(b []byte) (int, error) {
	stream, err := c.stream()
	if err != nil {
		return 0, err
	}
	return stream.Write(b)
}
