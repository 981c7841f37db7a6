package procs

import (
	"errors"
	"net"
	"strconv"
	"syscall"
	"testing"
)

func TestNoPortIsInTwoRanges(t *testing.T) {
	ranges := []PortRange{PodPorts, ProxyPorts, ServerPorts}
	for i, r := range ranges {
		if r.First > r.Last || r.Last >= 32768 {
			t.Errorf("range %v: want ports in order, below those of outgoing connections", r)
		}
		for _, other := range ranges[i+1:] {
			if r.First <= other.Last && other.First <= r.Last {
				t.Errorf("ranges %v and %v overlap", r, other)
			}
		}
		for range 1000 {
			if p := r.Draw(); p < r.First || p > r.Last {
				t.Fatalf("range %v gave %d", r, p)
			}
		}
	}
}

func TestReservedPortGoesOnlyToItsServer(t *testing.T) {
	const host = "127.0.0.1"
	var owner, other Reservation
	defer owner.Release()
	defer other.Release()
	port, err := owner.TakeAny(host, ServerPorts)
	if err != nil {
		t.Fatal(err)
	}
	wantRefused := func(r *Reservation, when string) {
		t.Helper()
		if _, err := r.TakeAny(host, PortRange{port, port}); !errors.Is(err, syscall.EADDRINUSE) {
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
