package procs

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
)

// PortRange is the ports from First to Last. The ranges lie below the ports of outgoing connections, which start at 32768
// on Linux, so the kernel assigns none of them by itself.
type PortRange struct{ First, Last int }

var (
	// PodPorts is for pods that share an address.
	PodPorts = PortRange{20000, 23999}
	// ProxyPorts is for listeners in this process. They need no Reservation, so no other range may overlap this one.
	ProxyPorts = PortRange{24000, 29999}
	// ServerPorts is for etcd, kube-apiserver and object stores.
	ServerPorts = PortRange{30000, 32767}
)

// Draw returns a random port of the range.
func (r PortRange) Draw() int { return r.First + rand.IntN(r.size()) }

func (r PortRange) size() int { return r.Last - r.First + 1 }

// Reservation keeps TCP ports for child processes that do not listen yet. No other Reservation on the machine gets them.
//
// It binds the UDP port of the same number. That excludes other processes, leaves the TCP port to the child, and ends if
// this process is killed.
//
// The zero value holds no port. A Reservation is not safe for concurrent use.
type Reservation struct{ sockets []net.PacketConn }

// Take reserves a port of host. It fails if the port is reserved or has a listener.
func (r *Reservation) Take(host string, port int) error {
	address := net.JoinHostPort(host, strconv.Itoa(port))
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		socket.Close()
		return err
	}
	listener.Close()
	r.sockets = append(r.sockets, socket)
	return nil
}

// TakeAny reserves a free port of the range.
func (r *Reservation) TakeAny(host string, ports PortRange) (int, error) {
	var err error
	start := rand.IntN(ports.size())
	for i := range ports.size() {
		port := ports.First + (start+i)%ports.size()
		if err = r.Take(host, port); err == nil {
			return port, nil
		}
	}
	return 0, fmt.Errorf("no free port on %s between %d and %d: %w", host, ports.First, ports.Last, err)
}

// Release gives up all ports. Those on which a child listens stay unavailable.
func (r *Reservation) Release() {
	for _, socket := range r.sockets {
		socket.Close()
	}
	r.sockets = nil
}
