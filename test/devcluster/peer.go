package devcluster

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/identity"
)

// Peer connects to the CONTROLLER, INTERNAL and HTTP ports of a ReplicaSet's nodes, past the fault proxies. It keeps the
// certificate that it was created with.
type Peer struct {
	// Store has that certificate.
	Store *mtls.Store

	rs     *hwv1alpha1.ReplicaSet
	remote *localkube.Remote
}

// Peer returns a Peer with the certificate of a node, the operator or the viewer. holder needs no scope.
func (c *Cluster) Peer(ctx context.Context, replicaSet string, holder identity.Identity) (*Peer, error) {
	rs, err := c.ReplicaSet(ctx, replicaSet)
	if err != nil {
		return nil, err
	}
	return c.peerOf(ctx, rs, holder)
}

func (c *Cluster) peerOf(ctx context.Context, rs *hwv1alpha1.ReplicaSet, holder identity.Identity) (*Peer, error) {
	store, err := c.certificate(ctx, rs, holder)
	return &Peer{Store: store, rs: rs, remote: localkube.Connect(c.Dir)}, err
}

// Viewer returns a Peer with the plugin's certificate.
func (c *Cluster) Viewer(ctx context.Context, replicaSet string) (*Peer, error) {
	return c.Peer(ctx, replicaSet, identity.Identity{Role: identity.Viewer})
}

// Address returns the address under which the nodes know a port of a pod.
func (p *Peer) Address(pod string, port int32) string {
	_, domain, _ := strings.Cut(specs.Host(p.rs, 0), ".")
	return net.JoinHostPort(pod+"."+domain, strconv.Itoa(int(port)))
}

// Dial opens a TLS connection to an Address. It follows a pod that was recreated.
func (p *Peer) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return p.Store.Dial(p.dialLocal)(ctx, network, address)
}

func (p *Peer) dialLocal(ctx context.Context, network, address string) (net.Conn, error) {
	pod, _, _ := strings.Cut(address, ".")
	for port, name := range specs.PeerPorts {
		if address != p.Address(pod, port) {
			continue
		}
		local, err := p.remote.PodAddress(ctx, p.rs.Namespace, pod, name)
		if err != nil {
			return nil, err
		}
		return new(net.Dialer).DialContext(ctx, network, local)
	}
	return nil, fmt.Errorf("%s is not the address of a node of ReplicaSet %s", address, p.rs.Name)
}

// HTTP returns a client for the URLs https://ADDRESS/PATH.
func (p *Peer) HTTP() *http.Client {
	return &http.Client{Transport: &http.Transport{DialTLSContext: p.Dial, DisableKeepAlives: true}}
}

// Observer returns the settings with which an observer reaches the voters.
func (p *Peer) Observer() observer.Config {
	var voters []string
	for _, node := range specs.Nodes(omission.InForce(p.rs)) {
		if node.Role.Votes() {
			voters = append(voters, p.Address(specs.PodName(p.rs, node.ID), specs.PortController))
		}
	}
	return observer.Config{Bootstrap: func() []string { return voters }, Dialer: &wire.Dialer{DialContext: p.Dial}}
}
