package session

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
)

// connector opens connections to one client listener with one set of credentials. It is immutable.
type connector struct {
	cluster     *Cluster
	credentials *credentials
	listener    listener
	// tls is nil for a plaintext listener.
	tls *tls.Config
	// tenant is nil unless the command acts as a tenant.
	tenant *tenantRoute
}

// newConnector reads the credentials that the flags select, and chooses the listener.
func (c *Cluster) newConnector(ctx context.Context) (*connector, error) {
	credentials, err := c.flags.load(ctx, c.Kube, c.names)
	if err != nil {
		return nil, err
	}
	if credentials.user != nil && c.flags.user == "" {
		fmt.Fprintf(c.notices, "Using %s; pass --user to act as another.\n", credentials.source)
	}
	k := &connector{cluster: c, credentials: credentials}
	if c.Tenant() == "" {
		k.listener, err = chooseListener(c.names, c.flags.listener, credentials)
	} else if k.listener, err = tenantListener(c.names, c.flags.listener, credentials); err == nil {
		k.tenant, err = c.newTenantRoute(ctx, k.listener, credentials)
	}
	if err != nil || !k.listener.TLS {
		return k, err
	}
	k.tls = &tls.Config{MinVersion: tls.VersionTLS12}
	if len(credentials.certificates) > 0 {
		// Certificates would send nothing to a broker that does not list the issuer, which hides the cause from its log.
		k.tls.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &credentials.certificates[0], nil }
	}
	k.tls.RootCAs, err = k.roots(ctx)
	return k, err
}

// roots returns the CAs that come with the credentials, or else those that the operator publishes.
func (k *connector) roots(ctx context.Context) (*x509.CertPool, error) {
	c, rs, kube := k.credentials, k.cluster.names, k.cluster.Kube
	if k.tenant != nil { // Without CAs, the system's apply, as they do for the tenant's applications.
		return c.roots, nil
	}
	// A User with a token needs its Secret only for the CA of a listener's own certificate.
	if c.user != nil && c.user.Spec.Authentication.ServiceAccountRef != nil && k.listener.ownCertificate {
		if _, err := c.readSecret(ctx, kube); err != nil {
			return nil, err
		}
	}
	if c.roots != nil && (c.rootsFor == "" || c.rootsFor == k.listener.name) {
		return c.roots, nil
	}
	key, published := client.ObjectKey{Namespace: rs.Namespace, Name: specs.CAConfigMapName(rs)}, &corev1.ConfigMap{}
	if err := kube.Get(ctx, key, published); err != nil {
		return nil, permission{"get", "configmaps", key}.explain(ctx, kube, "reading the brokers' CA", err)
	}
	roots := x509.NewCertPool()
	if k.listener.ownCertificate {
		if system, err := x509.SystemCertPool(); err == nil {
			roots = system
		}
	}
	if !roots.AppendCertsFromPEM([]byte(published.Data[mtls.CAFile])) {
		return nil, fmt.Errorf("the brokers' CA is missing from ConfigMap %s; %s", key.Name, checkCertificates)
	}
	return roots, nil
}

// options returns what a client needs besides a dialer.
func (k *connector) options(seed string) []kgo.Opt {
	options := []kgo.Opt{kgo.SeedBrokers(seed), kgo.ClientID(clientID)}
	method, _ := k.credentials.method(k.listener)
	if mechanism := k.credentials.mechanisms[method]; mechanism != nil {
		options = append(options, kgo.SASL(mechanism))
	}
	return options
}

// dial connects to a seed or to an address that a broker advertises on the listener.
func (k *connector) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, k.cluster.Dialer.Timeout)
	defer cancel()
	conn, serverName, err := k.open(ctx, network, address)
	if err != nil || k.tls == nil {
		return conn, err
	}
	config := k.tls.Clone()
	config.ServerName = serverName
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, fmt.Errorf("TLS handshake with %s: %w", address, err)
	}
	return secured, nil
}

// open returns a connection, and the name that the broker's certificate must have.
func (k *connector) open(ctx context.Context, network, address string) (conn net.Conn, serverName string, err error) {
	if k.tenant != nil {
		return k.tenant.open(ctx, network, address)
	}
	target, certified, err := k.route(ctx, address)
	if err != nil {
		return nil, "", err
	}
	serverName, _, _ = net.SplitHostPort(certified)
	conn, err = k.cluster.DialContext(ctx, network, target)
	return conn, serverName, err
}

// seeds returns the addresses to try first.
func (k *connector) seeds() []string {
	if k.tenant != nil {
		return k.tenant.seeds
	}
	return k.cluster.addresses(hwv1alpha1.NodeRole.HoldsData, specs.PodPort(k.listener.port))
}

// route returns the address for Cluster.DialContext, and one whose host the broker's certificate must have.
func (k *connector) route(ctx context.Context, address string) (target, certified string, err error) {
	c, l := k.cluster, k.listener
	if local, err := netip.ParseAddrPort(address); c.local != nil && err == nil && local.Addr().IsLoopback() {
		return address, specs.ListenerBootstrapAddress(c.names, l.port), nil
	}
	name, _, isNode := podOf(c.names, address)
	if !l.external || isNode && !l.ownCertificate {
		return address, address, nil
	}
	// The pods record the addresses of an external listener, which are never dialed. They can change at any time.
	pods, err := Pods(ctx, c.Kube, c.names)
	if err != nil {
		return "", "", err
	}
	for i := range pods {
		advertised := pods[i].Annotations[specs.AdvertisedAnnotation(l.port)]
		id, err := strconv.ParseInt(pods[i].Labels[specs.LabelNodeID], 10, 32)
		if err != nil || advertised != address && pods[i].Name != name {
			continue
		}
		target = c.Address(int32(id), specs.PodPort(l.port))
		if l.ownCertificate {
			return target, advertised, nil
		}
		return target, target, nil
	}
	return "", "", fmt.Errorf("no pod of ReplicaSet %s has the address %q on listener %s", c.names.Name, address, l.name)
}
