package admission

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/membudget"
)

type fakeConn struct{ evicted bool }

func (c *fakeConn) Evict(error) { c.evicted = true }

func (*fakeConn) CompleteDelayed() {}

func host(n int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(n)}) }

func fill(t *testing.T, l *Lobby, source func(int) netip.Addr) (conns []*fakeConn, leave []func()) {
	t.Helper()
	for i := range l.capacity {
		conn := &fakeConn{}
		done, err := l.Enter(conn, source(i))
		if err != nil {
			t.Fatal(err)
		}
		conns, leave = append(conns, conn), append(leave, done)
		virtualtime.Sleep(time.Millisecond)
	}
	return conns, leave
}

func TestOneHostCannotOccupyTheLobby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLobby(0)
		conns, leave := fill(t, l, func(int) netip.Addr { return host(1) })
		if _, err := l.Enter(&fakeConn{}, host(1)); !errors.Is(err, ErrOverloaded) {
			t.Fatalf("the same host: got %v, want ErrOverloaded", err)
		}
		other := &fakeConn{}
		if _, err := l.Enter(other, host(2)); err != nil || !conns[0].evicted || conns[1].evicted {
			t.Fatalf("another host: got %v; want it to replace the oldest connection", err)
		}
		leave[0]()
		if l.size != l.capacity {
			t.Fatalf("an evicted connection left twice: %d places are taken", l.size)
		}
		virtualtime.Sleep(time.Minute)
		for range 2 * l.capacity {
			_, _ = l.Enter(&fakeConn{}, host(1))
		}
		if other.evicted {
			t.Fatal("the flooding host evicted another one")
		}
	})
}

func TestEqualsKeepTheirPlaceUntilTheyStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLobby(0)
		conns, leave := fill(t, l, host)
		if _, err := l.Enter(&fakeConn{}, host(100)); err == nil {
			t.Fatal("a newcomer evicted a connection that had just arrived")
		}
		leave[5]()
		if _, err := l.Enter(&fakeConn{}, host(100)); err != nil || conns[0].evicted {
			t.Fatalf("a free place was not used: %v", err)
		}
		virtualtime.Sleep(StallTimeout)
		if _, err := l.Enter(&fakeConn{}, host(101)); err != nil || !conns[0].evicted {
			t.Fatalf("the oldest stalled connection was not evicted: %v", err)
		}
	})
}

func TestAnonymousConnectionsYieldToAuthenticatedOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(membudget.Traffic{MaxConnections: 2})
		open := func(authenticated bool) (*fakeConn, error) {
			conn := &fakeConn{}
			_, err := g.Open(conn, fmt.Sprint(authenticated), authenticated)
			return conn, err
		}
		idleUser, _ := open(true)
		virtualtime.Sleep(time.Minute)
		activeStranger, _ := open(false)
		if _, err := open(false); err == nil || idleUser.evicted {
			t.Fatal("an anonymous connection displaced an authenticated one")
		}
		if _, err := open(true); err != nil || idleUser.evicted || !activeStranger.evicted {
			t.Fatalf("the anonymous connection did not yield first: %v", err)
		}
		if _, err := open(true); err != nil || !idleUser.evicted {
			t.Fatalf("the idle connection did not yield: %v", err)
		}
	})
}
