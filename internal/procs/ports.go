package procs

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
)

// Linux assigns ports from 32768 to outgoing connections, so none of those can take a reserved port.
const firstPort, lastPort = 20000, 32767

// Reservation keeps TCP ports for their servers while those are not listening.
//
// It binds the UDP port of the same number. That excludes other Reservations on the address, in any process, but not
// unrelated programs. The kernel releases the ports when this process exits.
//
// The zero value holds no port. A Reservation is not safe for concurrent use.
type Reservation struct{ sockets []net.PacketConn }

// Listen reserves a free port of host and listens on it. The port stays reserved after the listener is closed.
func (r *Reservation) Listen(host string) (listener net.Listener, err error) {
	const count = lastPort - firstPort + 1
	start := rand.IntN(count)
	for i := range count {
		if listener, err = r.listenOn(host, firstPort+(start+i)%count); err == nil {
			return listener, nil
		}
	}
	return nil, fmt.Errorf("no free port on %s between %d and %d: %w", host, firstPort, lastPort, err)
}

// TakeAny reserves a free port of host for a child process.
func (r *Reservation) TakeAny(host string) (int, error) {
	listener, err := r.Listen(host)
	if err != nil {
		return 0, err
	}
	return listener.Addr().(*net.TCPAddr).Port, listener.Close()
}

// Take reserves the given port for a child process. It fails if the port is reserved or has a listener.
func (r *Reservation) Take(host string, port int) error {
	listener, err := r.listenOn(host, port)
	if err != nil {
		return err
	}
	return listener.Close()
}

func (r *Reservation) listenOn(host string, port int) (net.Listener, error) {
	address := net.JoinHostPort(host, strconv.Itoa(port))
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		socket.Close()
		return nil, err
	}
	r.sockets = append(r.sockets, socket)
	return listener, nil
}

// Release ends the reservation. A port cannot be reserved again while its server listens.
func (r *Reservation) Release() {
	for _, socket := range r.sockets {
		socket.Close()
	}
	r.sockets = nil
}
