package cluster

import (
	"context"
	"net"
	"net/url"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxCertificateStatus bounds a node's response. It has about 120 bytes per certificate.
const maxCertificateStatus = 1 << 20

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
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.tellers[node]; t != nil {
		return t.certificates.last.Load()
	}
	return nil
}

func (l *live) RefreshCertificates(node ident.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.tellers[node]; t != nil {
		select {
		case t.certificates.requested <- struct{}{}:
		default:
		}
	}
}

// certificateReader fetches one node's report on request, at most once per factPause.
type certificateReader struct {
	requested chan struct{}
	last      atomic.Pointer[mtls.Status]
}

func (l *live) readCertificates(ctx context.Context, address string) *certificateReader {
	r := &certificateReader{requested: make(chan struct{}, 1)}
	l.running.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-r.requested:
			}
			status := &mtls.Status{}
			if err := l.getJSON(ctx, url.URL{Host: address, Path: nodeapi.CertificatesPath}, maxCertificateStatus, status); err != nil {
				l.log.V(1).Info("failed to read a node's certificates", "address", address, "error", err.Error())
			} else if !reflect.DeepEqual(r.last.Swap(status), status) {
				l.notify(Change{ReplicaSet: l.replicaSet})
			}
			select {
			case <-ctx.Done():
			case <-time.After(factPause):
			}
		}
	})
	return r
}
