package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"syscall"
	"time"

	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/internal/node/httpapi"
	"github.com/highwater-io/highwater/internal/node/kafkaapi"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
)

const (
	// certificateInterval is how often a node reloads its certificates and checks those of its open connections.
	certificateInterval = time.Second
	// After the first tlsLogBurst failures of a kind, the node logs one per tlsLogInterval.
	tlsLogBurst    = 10
	tlsLogInterval = 5 * time.Second
)

// nodeTLS applies a node's certificates to its listeners and its dialers.
type nodeTLS struct {
	store   *mtls.Store // nil without Security.TLSDir
	dir     string
	stage   PeerTLS
	logger  *slog.Logger
	metrics *tlsMetrics
	// enforcesACLs restricts the names that the public HTTP routes reveal.
	enforcesACLs bool

	// These limit the logging of failures that other hosts can cause.
	rejections, dialFailures rate.Sometimes
	// The state that reload logged last.
	loadError string
	unusable  bool
}

// newNodeTLS loads the certificates. Missing or invalid files are not an error: a node that exited would be restarted
// with a growing delay, whereas a running one uses new files within a second.
func newNodeTLS(id ident.NodeID, security Security, now func() time.Time, logger *slog.Logger, metrics *tlsMetrics) (*nodeTLS, error) {
	if err := security.validateTLS(); err != nil {
		return nil, err
	}
	t := &nodeTLS{
		dir: security.TLSDir, stage: security.PeerTLS, logger: logger, metrics: metrics, enforcesACLs: security.Authorization == AuthorizationEnforce,
		rejections: rate.Sometimes{First: tlsLogBurst, Interval: tlsLogInterval}, dialFailures: rate.Sometimes{First: tlsLogBurst, Interval: tlsLogInterval},
	}
	if t.dir == "" {
		return t, nil
	}
	scope, err := identity.ParseScope(security.ReplicaSet)
	if err != nil {
		return nil, err
	}
	t.store = mtls.NewStore(identity.Identity{Scope: scope, Role: identity.Node, NodeID: id}, now)
	metrics.store = t.store
	t.reload()
	return t, nil
}

// watch reloads the certificates until ctx ends, and closes the connections whose credentials are no longer valid.
// Calls must not overlap.
func (t *nodeTLS) watch(ctx context.Context, http *httpapi.Server, kafka []*wire.Server) {
	if t.store == nil {
		return
	}
	loop.Every(ctx, certificateInterval, func() {
		t.reload()
		http.Revalidate()
		for _, server := range kafka {
			server.Revalidate()
		}
	})
}

// reload logs changes of state, not every failed attempt.
func (t *nodeTLS) reload() {
	changed, err := t.store.Load(t.dir)
	if changed {
		status := t.store.Status()
		t.logger.Info("loaded the certificates", "fingerprint", status.Certificate.Fingerprint, "notAfter", status.Certificate.NotAfter, "cas", len(status.CAs))
	}
	if err == nil {
		t.loadError = ""
	} else {
		t.metrics.reloadFailures.Inc()
		if cause := stableCause(err); cause != t.loadError {
			t.loadError = cause
			t.logger.Error("failed to load the certificates; the previous ones, if any, stay in use until the files are corrected", "dir", t.dir, "error", err)
		}
	}
	err = t.check()
	if err != nil && !t.unusable {
		t.logger.Error("the node is not ready until it has a valid certificate", "error", err)
	}
	t.unusable = err != nil
}

// stableCause returns an error's text, or only the reason for an invalid certificate, whose text has the current time.
func stableCause(err error) string {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		invalid.Detail = ""
		return invalid.Error()
	}
	return err.Error()
}

// check returns an error while peers would reject the node's certificate.
func (t *nodeTLS) check() error {
	if t.store == nil {
		return nil
	}
	if err := t.store.Check(); err != nil {
		return fmt.Errorf("%w; replace the files in %s", err, t.dir)
	}
	return nil
}

// forDialing returns nil if the node opens plaintext connections.
func (t *nodeTLS) forDialing() *mtls.Store {
	if !t.stage.dialsTLS() {
		return nil
	}
	return t.store
}

func (t *nodeTLS) secureDialer(dialer *wire.Dialer) {
	if !t.stage.dialsTLS() {
		return
	}
	dialer.Secure = func(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
		secured, err := t.store.Secure(ctx, conn, address)
		// A timeout or a reset means that the peer is starting or gone, which is not a problem of TLS.
		if err != nil && ctx.Err() == nil && !errors.Is(err, syscall.ECONNRESET) {
			t.metrics.dialFailures.Inc()
			t.dialFailures.Do(func() {
				t.logger.Warn("TLS handshake with a peer failed; check the certificates and --peer-tls of both nodes", "peer", address, "error", err)
			})
		}
		return secured, err
	}
}

// securePeerListener configures the CONTROLLER or INTERNAL listener.
func (t *nodeTLS) securePeerListener(cfg wire.ServerConfig) wire.ServerConfig {
	if t.stage.acceptsTLS() {
		cfg.TLS, cfg.AllowPlaintext, cfg.Session = t.store.PeerConfig(), t.stage != PeerTLSRequire, t.peerSession
	}
	return cfg
}

func (t *nodeTLS) peerSession(conn net.Conn) (wire.Session, error) {
	secured, ok := conn.(*tls.Conn)
	if !ok { // only with AllowPlaintext
		return wire.Session{Principal: wire.Anonymous}, nil
	}
	credential, err := t.store.VerifyPeer(secured.ConnectionState().PeerCertificates)
	if err != nil {
		return wire.Session{}, err
	}
	principal, err := kafkaapi.PeerPrincipal(credential.Identity)
	return wire.Session{Principal: principal, Check: credential.Check}, err
}

// secureClientListener configures the TLS of a client listener.
func (t *nodeTLS) secureClientListener(cfg *wire.ServerConfig, l ClientListener) error {
	switch {
	case !l.TLS:
	case t.store == nil:
		return errors.New("TLS requires a certificate; set --tls-dir")
	default:
		cfg.TLS = t.store.ListenerConfig(l.Name, l.ClientCertificates)
	}
	return nil
}

func (t *nodeTLS) secureHTTP(server *httpapi.Server) {
	if t.store == nil {
		return
	}
	options := httpapi.TLS{
		Store: t.store, Required: t.stage == PeerTLSRequire, HidesNames: t.enforcesACLs,
		OnHandshakeFailed: func(remote string, err error) { t.rejected(wire.HTTP, rejectedHandshake, remote, err) },
		OnForbidden:       func(remote string, err error) { t.rejected(wire.HTTP, rejectedRequest, remote, err) },
	}
	if t.stage.acceptsTLS() {
		options.Config = t.store.HTTPConfig()
	}
	server.WithTLS(options)
}

// peerRejected counts a Kafka request that a peer rule rejected. The audit trail has the details.
func (t *nodeTLS) peerRejected(req *wire.Request) {
	t.metrics.rejections.WithLabelValues(string(req.Listener), rejectedRequest).Inc()
}

func (t *nodeTLS) rejected(listener wire.Listener, reason, remote string, err error) {
	t.metrics.rejections.WithLabelValues(string(listener), reason).Inc()
	t.rejections.Do(func() {
		t.logger.Warn("rejected a peer", "listener", listener, "remote", remote, "reason", reason, "error", err)
	})
}
