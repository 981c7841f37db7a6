package marks

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// The model counts the age of each timestamp 1 ms at a time.
func TestDataExpiresByTheTimeOutsideItsPauses(t *testing.T) {
	const now = 100
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		var pauses Pauses
		var paused [now]bool
		for range random.IntN(6) {
			from := random.Int64N(now)
			to := min(from+random.Int64N(30), now)
			pauses = pauses.With(from, to)
			for ms := from; ms < to; ms++ {
				paused[ms] = true
			}
		}
		limit, age := random.Int64N(60), int64(0)
		for timestamp := int64(now - 1); timestamp >= 0; timestamp-- {
			if !paused[timestamp] {
				age++
			}
			if got := now - timestamp - pauses.After(timestamp); got != age {
				t.Fatalf("with %v, timestamp %d has the age %d, want %d", pauses, timestamp, got, age)
			}
			if expired := now-timestamp >= pauses.Extend(limit, now); expired != (age >= limit) {
				t.Fatalf("with %v and the limit %d, timestamp %d has the age %d, expired: %t", pauses, limit, timestamp, age, expired)
			}
		}
	}
}

func TestNoLimitStaysUnlimited(t *testing.T) {
	for _, limit := range []int64{-1, math.MaxInt64} {
		if got := (Pauses{{10, 20}, {30, 60}}).Extend(limit, 50); got != limit {
			t.Errorf("%d is extended to %d", limit, got)
		}
	}
}

func TestTheOldestPausesMergeBeyondTheLimit(t *testing.T) {
	var pauses Pauses
	for i := range int64(maxPauses + 2) {
		pauses = pauses.With(10*i, 10*i+5)
	}
	if len(pauses) != maxPauses || !slices.Equal(pauses[:2], Pauses{{0, 25}, {30, 35}}) {
		t.Errorf("got %v", pauses)
	}
}
