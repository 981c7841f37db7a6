package quota

import (
	"math"
	"testing"
	"time"
)

// mutate meters a request of alice for topics of the given sizes, as the controller does.
func (b *bench) mutate(strict bool, topics ...int) (admitted int, throttle time.Duration) {
	meter, partitions := b.Mutations(b.limit(Mutation, "alice", "app"), strict), 0
	for _, size := range topics {
		if meter.Admit(partitions) {
			admitted, partitions = admitted+1, partitions+size
		}
	}
	meter.Charge(partitions)
	meter.Charge(partitions) // as after a lost append
	return admitted, meter.Throttle()
}

func TestMutationsAreAdmittedUnlessTheBucketIsOverdrawn(t *testing.T) {
	b := newBench(t)
	b.set("user", Mutation, 2) // 22 tokens
	for i, step := range []struct {
		after    time.Duration
		strict   bool
		topics   []int
		admitted int
		throttle time.Duration
	}{
		{0, true, []int{22, 100}, 2, 0},
		{0, true, []int{1}, 0, 50 * time.Second},
		{49 * time.Second, true, []int{1}, 0, time.Second}, // the sweep keeps the debt
		{time.Second, true, []int{3, 1}, 1, 1500 * time.Millisecond},
		{0, false, nil, 0, 0},
		{0, false, []int{1, 2}, 2, 3 * time.Second},
		{time.Hour, false, []int{24}, 1, time.Second}, // idle time earns no more than a burst
		{0, false, []int{10_000}, 1, maxThrottle},
	} {
		b.elapsed += step.after
		admitted, throttle := b.mutate(step.strict, step.topics...)
		if admitted != step.admitted || throttle != step.throttle {
			t.Errorf("step %d: %d topics admitted with a throttle time of %v, want %+v", i, admitted, throttle, step)
		}
	}
}

func TestRaisedMutationQuotaRepaysTheDebtFaster(t *testing.T) {
	b := newBench(t)
	b.set("user", Mutation, math.SmallestNonzeroFloat64)
	if admitted, throttle := b.mutate(true, 120, 1); admitted != 1 || throttle != maxThrottle {
		t.Errorf("%d topics admitted with a throttle time of %v", admitted, throttle)
	}
	b.set("user", Mutation, 10)
	if _, throttle := b.mutate(true, 1); throttle != time.Second {
		t.Errorf("throttled for %v, want 1 s", throttle)
	}
	if b.buckets.sweep(b.now().Add(12 * time.Second)); len(b.buckets.all) > 0 {
		t.Error("a full bucket is kept")
	}
}
