package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"syscall"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/relay"
)

// endpoint is a listener as a User's Secret or a properties file describes it. That is all a tenant knows of the listeners.
type endpoint struct {
	// bootstrap is a comma-separated list of addresses, or empty.
	bootstrap string
	tls       bool
	// mechanism is empty unless the credentials suit several SASL mechanisms.
	mechanism string
}

// tenantListener returns the listener that a tenant's credentials describe. name is the value of --listener.
func tenantListener(rs *resolved.ReplicaSet, name string, c *credentials) (listener, error) {
	l := listener{
		ListenerSecurity: hwv1alpha1.ListenerSecurity{TLS: c.endpoint.tls, Authentication: c.methods},
		name:             c.endpoint.bootstrap, state: hwv1alpha1.ListenerReady, external: true,
	}
	remedy := "set bootstrap.servers in it"
	if c.user != nil {
		l.name, remedy = c.user.Status.Listener, "set spec.secret.listener of the User, and "+c.describeUser()
	}
	switch {
	case c.endpoint.bootstrap == "":
		return l, fmt.Errorf("%s names no listener; %s", c.source, remedy)
	case name != "" && name != l.name:
		return l, Usagef("a tenant can use only the listener of %s, which is %s; omit --listener, or %s", c.source, l.name, remedy)
	}
	if method, named := methodOfMechanism[c.endpoint.mechanism]; named {
		l.Authentication = []hwv1alpha1.AuthenticationMethod{method}
	}
	if text, internal := strings.CutPrefix(c.endpoint.bootstrap, specs.BootstrapHost(rs)+":"); internal {
		port, err := strconv.ParseUint(text, 10, 16)
		l.port, l.external = int32(port), err != nil
	}
	return l, nil
}

// tenantRoute leads to the brokers without any permission in their namespace.
type tenantRoute struct {
	seeds []string
	dial  func(ctx context.Context, network, address string) (net.Conn, error)
	// serverName is the name that every broker's certificate must have. If it is empty, that is the host that is dialed.
	serverName string
}

// newTenantRoute connects as the tenant's applications do: to the bootstrap address, and then to those that the brokers advertise.
// If those are internal and this machine is outside Kubernetes, it does so through a relay.
func (c *Cluster) newTenantRoute(ctx context.Context, l listener, credentials *credentials) (*tenantRoute, error) {
	rs := c.names
	r := &tenantRoute{seeds: strings.Split(strings.ReplaceAll(credentials.endpoint.bootstrap, " ", ""), ",")}
	switch u := credentials.user; {
	case c.local == nil && !l.external && u != nil && u.Status.RelayImage != "" && !resolves(ctx, specs.BootstrapHost(rs)):
		pod := &relayPod{kube: c.Kube, wanted: specs.RelayJob(rs, u), notices: c.notices, passive: c.completing}
		pod.forward = func(ctx context.Context, name string) (net.Conn, error) {
			return forward(ctx, c.config, u.Namespace, name, relay.Port)
		}
		r.dial = pod.dial
		return r, pod.start(ctx)
	case c.local == nil:
		r.dial = (&net.Dialer{Control: rejectThisMachine}).DialContext
		return r, nil
	}
	r.dial, r.serverName = c.DialContext, specs.BootstrapHost(rs)
	if l.external { // A file of highwater dev bootstrap has loopback addresses.
		return r, nil
	}
	var err error
	r.seeds, err = c.local.ServiceAddresses(ctx, rs.Namespace, specs.BootstrapServiceName(rs), specs.ListenerPortName(l.port))
	return r, err
}

// resolves reports whether this machine knows a name, as it does in a pod or with a VPN.
func resolves(ctx context.Context, host string) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, err := net.DefaultResolver.LookupHost(ctx, host)
	return err == nil
}

// open returns a connection, and the name that the broker's certificate must have.
func (r *tenantRoute) open(ctx context.Context, network, address string) (conn net.Conn, serverName string, err error) {
	host, _, _ := net.SplitHostPort(address)
	conn, err = r.dial(ctx, network, address)
	return conn, cmp.Or(r.serverName, host), err
}

// rejectThisMachine keeps a remote cluster from directing the plugin to a local service, or to a cloud's metadata
// service. It fits net.Dialer.Control, which receives the resolved address.
func rejectThisMachine(_, address string, _ syscall.RawConn) error {
	target, err := netip.ParseAddrPort(address)
	if err == nil && !target.Addr().Unmap().IsGlobalUnicast() {
		err = errors.New("a remote cluster may not name a loopback or link-local address; have the listener advertise another")
	}
	return err
}
