package session

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/identity"
)

// viewerMaxAge is how long new connections use the viewer's Secret before it is read again, so that a command that runs
// for a long time follows rotations.
const viewerMaxAge = 10 * time.Second

// peersUseTLS reports whether every node accepts TLS on the ports of its peers. Pods are at most one stage away from the
// stage in the status, so all of them accept plaintext otherwise.
func peersUseTLS(rs *resolved.ReplicaSet) bool {
	if status := rs.Status.TLS; status != nil {
		return status.Stage == hwv1alpha1.TLSPrefer || status.Stage == hwv1alpha1.TLSRequire
	}
	return len(rs.Status.Conditions) == 0 // A new cluster starts in Require.
}

// viewer holds the viewer certificate. It is safe for concurrent use.
type viewer struct {
	mu     sync.Mutex
	store  *mtls.Store
	readAt time.Time
}

// load returns a Store with a valid certificate.
func (v *viewer) load(ctx context.Context, kube client.Client, rs *resolved.ReplicaSet) (*mtls.Store, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.store != nil && time.Since(v.readAt) < viewerMaxAge {
		return v.store, nil
	}
	key := client.ObjectKey{Namespace: rs.Namespace, Name: specs.ViewerSecretName(rs)}
	secret, err := readSecret(ctx, kube, key, "reading the viewer certificate")
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("%w; %s", err, checkCertificates)
	} else if err != nil {
		return nil, err
	}
	store := mtls.NewStore(identity.Identity{Scope: specs.Scope(rs), Role: identity.Viewer}, time.Now)
	if _, err = store.Set(secret.Data); err == nil {
		err = store.Check()
	}
	if err != nil {
		return nil, fmt.Errorf("the viewer certificate in Secret %s is unusable: %w; %s", key.Name, err, checkCertificates)
	}
	v.store, v.readAt = store, time.Now()
	return store, nil
}

const checkCertificates = "check that the operator runs, and the ReplicaSet's CertificatesValid condition"

// peerStore returns the certificate for the CONTROLLER, INTERNAL and HTTP ports, or nil if they are reached in plaintext.
func (c *Cluster) peerStore(ctx context.Context) (*mtls.Store, error) {
	if tenant := c.Tenant(); tenant != "" {
		return nil, &TenantError{tenant, c.names.Key()}
	}
	if !c.peerTLS.Load() {
		return nil, nil
	}
	return c.viewer.load(ctx, c.Kube, c.names)
}

// securePeer fits wire.Dialer.Secure.
func (c *Cluster) securePeer(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
	store, err := c.peerStore(ctx)
	if store == nil {
		return conn, err
	}
	return store.Secure(ctx, conn, address)
}
