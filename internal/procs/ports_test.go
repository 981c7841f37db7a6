package procs

import (
	"errors"
	"net"
	"strconv"
	"syscall"
	"testing"
)

func TestReservedPortGoesOnlyToItsServer(t *testing.T) {
	const host = "127.0.0.1"
	var owner, other Reservation
	defer owner.Release()
	defer other.Release()
	port, err := owner.TakeAny(host)
	if err != nil {
		t.Fatal(err)
	}
	if lastPort >= 32768 || port < firstPort || port > lastPort {
		t.Errorf("port %d of %d to %d: want one in that range, below the ports of outgoing connections", port, firstPort, lastPort)
	}
	wantRefused := func(r *Reservation, when string) {
		t.Helper()
		if err := r.Take(host, port); !errors.Is(err, syscall.EADDRINUSE) {
			t.Fatalf("%s: error %v, want %v", when, err, syscall.EADDRINUSE)
		}
	}
	wantRefused(&other, "before the server listens")
	wantRefused(&owner, "as the server's second port")

	server, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		t.Fatalf("the server cannot listen on its reserved port: %v", err)
	}
	defer server.Close()
	owner.Release()
	wantRefused(&other, "while the server listens")
}
