package admission

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/membudget"
)

const capacity = 1 << 20

func newTenantGate(connections int) *Gate {
	return NewMultiTenantGate(membudget.Traffic{
		Bodies: membudget.NewPool(capacity), Decoded: membudget.NewPool(capacity), Fetches: membudget.NewPool(capacity),
		Responses: membudget.NewPool(capacity), Unsent: membudget.NewQuota(capacity), MaxConnections: connections,
	})
}

func connect(t *testing.T, g *Gate, principal string) (*Account, *fakeConn) {
	t.Helper()
	conn := &fakeConn{}
	a, err := g.Open(conn, principal, true)
	if err != nil {
		t.Fatal(err)
	}
	return a, conn
}

// hoard reserves n bytes repeatedly until a request has to wait, which it does until ctx ends.
func hoard(ctx context.Context, a *Account, stage Stage, n int64) {
	go func() {
		for a.Acquire(ctx, stage, n, time.Hour) == nil {
			continue
		}
	}()
	synctest.Wait()
}

// endReclaim lets the gate notice that no request waits any more.
func endReclaim(cancel func()) {
	cancel()
	virtualtime.Sleep(2 * reclaimInterval)
}

func TestOnePrincipalLeavesRoomForRequestsOfEverySize(t *testing.T) {
	const small, medium, large = capacity / 1024, capacity / 64, capacity / 8
	for stage := range stages {
		for _, sizes := range [][]int64{{small / 2}, {small}, {medium}, {large}, {capacity / 2}, {large, medium, small}, {small / 2, medium / 2, large}} {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer endReclaim(cancel)
				g := newTenantGate(100)
				for _, n := range sizes {
					hog, _ := connect(t, g, "hog")
					hoard(ctx, hog, stage, n)
				}
				if waiting := g.Waiting(stage); waiting != len(sizes) {
					t.Errorf("%d requests wait, want %d", waiting, len(sizes))
				}
				other, _ := connect(t, g, "other")
				for _, n := range []int64{small, medium, large} {
					if err := other.Acquire(ctx, stage, n, time.Nanosecond); err != nil {
						t.Fatalf("stage %d hoarded in sizes %v: %v", stage, sizes, err)
					}
					other.Release(stage, n)
				}
			})
		}
	}
}

func TestTheLargestUploadLeavesRoomForOtherPrincipals(t *testing.T) {
	for _, limit := range []int64{membudget.MinLimit, 512 << 20} {
		budget := membudget.New(limit)
		largest := budget.Clients.Bodies.Largest()
		budget.AddTenantHeadroom()
		if got := budget.Clients.Bodies.Largest(); got != largest {
			t.Errorf("the largest upload changed from %d to %d bytes", largest, got)
		}
		g := NewMultiTenantGate(budget.Clients)
		hog, _ := connect(t, g, "hog")
		other, _ := connect(t, g, "other")
		if err := errors.Join(hog.Acquire(t.Context(), Body, largest, 0), other.Acquire(t.Context(), Body, limit/16, 0)); err != nil {
			t.Errorf("limit %d: %v", limit, err)
		}
	}
}

func TestEmptyReservationsNeitherKeepNorDropAShare(t *testing.T) {
	g := newTenantGate(100)
	account, _ := connect(t, g, "a")
	if account.Release(Response, 0); g.shares.Len() != 1 {
		t.Fatal("the share of an open connection was dropped")
	}
	if err := account.Acquire(t.Context(), Response, 0, time.Second); err != nil {
		t.Fatal(err)
	}
	if account.Close(); g.shares.Len() != 0 {
		t.Error("an unused share is kept")
	}
}

func TestShareAllowsTheLargestReservationAndOutlivesItsConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer endReclaim(func() {})
		g := newTenantGate(100)
		largest := g.pools[Body].Largest()
		first, _ := connect(t, g, "a")
		if err := errors.Join(first.Acquire(t.Context(), Body, largest, time.Second), first.Acquire(t.Context(), Decoded, capacity/2, time.Second)); err != nil {
			t.Fatal(err)
		}
		if err := first.Acquire(t.Context(), Body, largest+1, time.Second); !errors.Is(err, membudget.ErrTooLarge) {
			t.Errorf("oversized reservation: %v", err)
		}
		first.Close()
		second, _ := connect(t, g, "a")
		if err := second.Acquire(t.Context(), Decoded, capacity/4, time.Second); !errors.Is(err, ErrOverloaded) {
			t.Errorf("reconnecting renewed the share: %v", err)
		}
		second.Close()
		first.Release(Body, largest)
		first.Release(Decoded, capacity/2)
		if g.shares.Len() != 0 {
			t.Error("an unused share is kept")
		}
	})
}

func TestWaitingForAShareEvictsOnlyItsOwnStalledConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer endReclaim(func() {})
		g := newTenantGate(100)
		stall := func(principal string, n int64) *fakeConn {
			a, conn := connect(t, g, principal)
			if err := a.Acquire(t.Context(), Body, n, time.Second); err != nil {
				t.Fatal(err)
			}
			a.Begin(Receiving)
			return conn
		}
		own, others := stall("hog", capacity/2), stall("other", capacity/8)
		waiter, _ := connect(t, g, "hog")
		_ = waiter.Acquire(t.Context(), Body, capacity/2, 2*StallTimeout) // a fakeConn releases nothing
		synctest.Wait()
		if !own.evicted || others.evicted {
			t.Errorf("evicted the principal's own connection: %v; another's: %v", own.evicted, others.evicted)
		}
	})
}

func TestUnreadResponsesOfOnePrincipalDoNotDisplaceAnothers(t *testing.T) {
	g := newTenantGate(100)
	other, conn := connect(t, g, "other")
	if err := other.QueueResponse(capacity / 8); err != nil {
		t.Fatal(err)
	}
	for range 64 {
		hog, _ := connect(t, g, "hog")
		_ = hog.QueueResponse(capacity / 32) // the last ones are rejected
	}
	if err := other.QueueResponse(capacity / 8); err != nil || conn.evicted {
		t.Errorf("evicted: %v; next response: %v", conn.evicted, err)
	}
}

func TestPrincipalWithTheMostConnectionsYieldsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTenantGate(4)
		_, idle := connect(t, g, "idle")
		virtualtime.Sleep(time.Minute)
		for range 3 {
			connect(t, g, "hog")
		}
		if _, err := g.Open(&fakeConn{}, "hog", true); err == nil {
			t.Error("the principal with the most connections displaced another's")
		}
		connect(t, g, "newcomer")
		if n := g.shares.Enter("hog").connections; n != 2 || idle.evicted {
			t.Errorf("the largest principal has %d connections, want 2; idle connection evicted: %v", n, idle.evicted)
		}
	})
}

func TestLargestResponseIsSentAlongsideThePrincipalsSmallOnes(t *testing.T) {
	g := newTenantGate(100)
	before, _ := connect(t, g, "a")
	large, conn := connect(t, g, "a")
	after, _ := connect(t, g, "a")
	if err := errors.Join(before.QueueResponse(100), large.QueueResponse(2*capacity), after.QueueResponse(100)); err != nil || conn.evicted {
		t.Errorf("evicted: %v; error: %v", conn.evicted, err)
	}
}
