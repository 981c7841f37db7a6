package cluster

import (
	"context"
	"net"
	"reflect"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
)

// secure performs the TLS handshake on a new connection to a node, unless the target uses plaintext.
func (l *live) secure(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
	if store := l.tls.Load(); store != nil {
		return store.Secure(ctx, conn, address)
	}
	return conn, nil
}

// CertificateReports has the calls for the certificates that the nodes have loaded.
type CertificateReports interface {
	// LoadedCertificates returns a node's last report, or nil if it has sent none.
	LoadedCertificates(node ident.NodeID) *mtls.Status
	// RefreshCertificates requests a report and does not wait. A different report is announced as a Change.
	RefreshCertificates(node ident.NodeID)
}

func (l *live) LoadedCertificates(node ident.NodeID) *mtls.Status {
	if n, err := l.node(node); err == nil {
		return n.certificates.last.Load()
	}
	return nil
}

func (l *live) RefreshCertificates(node ident.NodeID) {
	if n, err := l.node(node); err == nil {
		select {
		case n.certificates.requested <- struct{}{}:
		default:
		}
	}
}

// certificateReport is what one node has loaded.
type certificateReport struct {
	requested chan struct{}
	last      atomic.Pointer[mtls.Status]
}

// readCertificates waits for a call of RefreshCertificates.
func (l *live) readCertificates(ctx context.Context, n *watchedNode) {
	select {
	case <-ctx.Done():
		return
	case <-n.certificates.requested:
	}
	status := &mtls.Status{}
	if n.get(ctx, certificatesRoute, nil, status) == nil && !reflect.DeepEqual(n.certificates.last.Swap(status), status) {
		l.notify(Change{ReplicaSet: l.replicaSet})
	}
}
