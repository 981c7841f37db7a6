package fault

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/wait"
)

func TestProxyListensOnceItsPortIsFreeAgain(t *testing.T) {
	target, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	table := NewTable("127.0.0.1")
	defer table.Close()
	addr, err := table.Address("a", "b", "L")
	if err != nil {
		t.Fatal(err)
	}
	other, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	table.SetTargets("b", map[string]string{"L": target.Addr().String()})
	other.Close()
	wait.Poll{Within: 10 * time.Second, Every: listenRetry}.Must(t, "the proxy listens", func() error {
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			conn.Close()
		}
		return err
	})
}

func TestProxyKeepsItsPortWhileTheTargetIsDown(t *testing.T) {
	table := NewTable("127.0.0.1")
	defer table.Close()
	addr, err := table.Address("a", "b", "L")
	if err != nil {
		t.Fatal(err)
	}
	var other procs.Reservation
	defer other.Release()
	if err := other.Take("127.0.0.1", int(netip.MustParseAddrPort(addr).Port())); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("reserving %s: error %v, want %v", addr, err, syscall.EADDRINUSE)
	}
}
