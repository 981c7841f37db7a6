package fault

import (
	"net"
	"testing"
	"time"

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
