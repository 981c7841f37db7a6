package session

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// LocalFinder returns the local cluster that serves the API at server, or nil if there is none. kubeconfig is the file
// that defines the server. It must decide from this machine's files alone, never from what the API server reports.
type LocalFinder func(ctx context.Context, kubeconfig, server string) LocalCluster

// LocalCluster is a cluster whose pods are processes of this user on this machine.
type LocalCluster interface {
	// PodAddress returns the loopback address of a pod's named port.
	PodAddress(ctx context.Context, namespace, pod, port string) (string, error)
	// ServiceAddresses returns the loopback addresses of a named port of the pods that a Service selects.
	ServiceAddresses(ctx context.Context, namespace, service, port string) ([]string, error)
}

// portName returns the name of a port in the pod spec, or "" if the port must not be dialed.
func portName(rs *resolved.ReplicaSet, port int32) string {
	for _, l := range listenersOf(rs) {
		if specs.PodPort(l.port) == port {
			return specs.ListenerPortName(l.port)
		}
	}
	return specs.PeerPorts[port]
}

// Address returns the address that a node advertises for one of its ports.
func (c *Cluster) Address(node, port int32) string {
	return net.JoinHostPort(specs.Host(c.names, node), strconv.Itoa(int(port)))
}

// DialContext connects to an address that a node of the ReplicaSet advertises. It never resolves a name and rejects
// every other address, so that a response from a remote cluster cannot direct it to this machine or its network.
func (c *Cluster) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	rs := c.names
	pod, port, found := podOf(rs, address)
	switch {
	case found && c.local == nil:
		return forward(ctx, c.config, rs.Namespace, pod, port)
	case found:
		var err error
		if address, err = c.local.PodAddress(ctx, rs.Namespace, pod, portName(rs, port)); err != nil {
			return nil, err
		}
	}
	// The brokers of a local cluster advertise loopback addresses to clients.
	if target, err := netip.ParseAddrPort(address); c.local == nil || err != nil || !target.Addr().IsLoopback() {
		return nil, fmt.Errorf("%q is not the address of a node of ReplicaSet %s/%s", address, rs.Namespace, rs.Name)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// podOf is the inverse of Cluster.Address.
func podOf(rs *resolved.ReplicaSet, address string) (pod string, port int32, found bool) {
	host, portText, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, false
	}
	pod, _, _ = strings.Cut(host, ".")
	id, idErr := strconv.ParseUint(strings.TrimPrefix(pod, rs.Name+"-"), 10, 31)
	number, portErr := strconv.ParseUint(portText, 10, 16)
	if idErr != nil || portErr != nil || host != specs.Host(rs, int32(id)) || portName(rs, int32(number)) == "" {
		return "", 0, false
	}
	return pod, int32(number), true
}
