package membudget

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
)

const (
	capacity = 1 << 20
	small    = capacity / 1024
	medium   = capacity / 64
	large    = capacity / 2
)

// acquire starts an Acquire and returns once it has finished or blocked.
func acquire(ctx context.Context, p *Pool, n int64) <-chan error {
	done := make(chan error, 1)
	go func() { done <- p.Acquire(ctx, n) }()
	synctest.Wait()
	return done
}

func fill(p *Pool, n int64) (count int) {
	for p.TryAcquire(n) {
		count++
	}
	return count
}

func TestSmallerReservationsKeepTheirShareWhileLargerOnesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPool(capacity)
		fill(p, p.Largest())
		acquire(t.Context(), p, large)
		if got := fill(p, medium); got != 8 {
			t.Errorf("granted %d medium reservations, want 8", got)
		}
		acquire(t.Context(), p, medium)
		if got := fill(p, small); got != 64 {
			t.Errorf("granted %d small reservations, want 64", got)
		}
	})
}

func TestSmallReservationsDoNotStarveALargeOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPool(capacity)
		held := fill(p, small)
		if held != 1024 {
			t.Fatalf("granted %d small reservations, want the whole pool", held)
		}
		done := acquire(t.Context(), p, p.Largest())
		for range held {
			p.Release(small)
			p.TryAcquire(small)
		}
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	})
}

func TestOvertakingIsBoundedAndEndsWhenTheOldestWaiterLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sixteenth = capacity / 16
		p := NewPool(capacity)
		fill(p, large)
		ctx, cancel := context.WithCancel(t.Context())
		oldest := acquire(ctx, p, large)
		for i := range 13 {
			if len(acquire(t.Context(), p, sixteenth)) == 0 {
				t.Fatalf("reservation %d waits behind a larger one", i)
			}
			p.Release(sixteenth)
		}
		last := acquire(t.Context(), p, sixteenth)
		if len(last) > 0 {
			t.Fatal("more than a share overtook the oldest waiter")
		}
		cancel()
		if err := <-oldest; !errors.Is(err, context.Canceled) {
			t.Errorf("oldest: %v", err)
		}
		if err := <-last; err != nil || p.Used() != large+sixteenth {
			t.Errorf("last: %v with %d bytes used", err, p.Used())
		}
	})
}

func TestReservationAboveLargestFailsWithoutWaiting(t *testing.T) {
	p := NewPool(capacity)
	if err := p.Acquire(t.Context(), p.Largest()+1); !errors.Is(err, ErrTooLarge) || p.TryAcquire(p.Largest()+1) {
		t.Fatalf("got %v with %d bytes used", err, p.Used())
	}
}

func TestEveryWaiterIsServedWithinCapacity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type reservation struct {
			bytes int64
			done  <-chan error
		}
		p, random := NewPool(capacity), rand.New(rand.NewPCG(1, 2))
		var open []reservation
		for step := 0; step < 2000 || len(open) > 0; step++ {
			if step < 2000 && (len(open) == 0 || random.IntN(3) > 0) {
				n := 1 + random.Int64N(p.Largest()>>random.IntN(14))
				open = append(open, reservation{n, acquire(t.Context(), p, n)})
			} else {
				i := slices.IndexFunc(open, func(r reservation) bool { return len(r.done) > 0 })
				if i < 0 {
					t.Fatalf("step %d: %d callers wait for an empty pool", step, len(open))
				}
				p.Release(open[i].bytes)
				open = slices.Delete(open, i, i+1)
				synctest.Wait()
			}
			if p.Used() > capacity {
				t.Fatalf("step %d: %d bytes used", step, p.Used())
			}
		}
	})
}
