package quota

import (
	"sync"
	"testing"
	"time"
)

// serve measures a request of alice that takes CPU time, including its overhead, and waits for some more.
func (b *bench) serve(cpu, wait time.Duration) (throttle time.Duration) {
	var used time.Duration
	b.threadTime = func() time.Duration { return used }
	limit := b.limit(Request, "alice", "app")
	throttle = b.RequestThrottle(limit)
	b.Measure(limit, func() { used, b.elapsed = cpu-requestOverhead, b.elapsed+cpu+wait })
	return throttle
}

func TestRequestThrottleFollowsFromTheCPUTimeOfEarlierRequests(t *testing.T) {
	const ms = time.Millisecond
	for _, tc := range []struct{ cpu, wait, want time.Duration }{
		{100 * ms, 1900 * ms, 0}, // 1% of the window, however long it waited
		{105 * ms, 1895 * ms, 500 * ms},
		{5000 * ms, 0, maxRequestThrottle},
		{5000 * ms, retention, 0},
	} {
		b := newBench(t)
		b.set("user", Request, 1)
		if first := b.serve(tc.cpu, 0); first != 0 {
			t.Errorf("%+v: the first request is throttled for %v", tc, first)
		}
		b.elapsed += tc.wait
		if got := b.serve(ms, 0); got != tc.want {
			t.Errorf("%+v: throttled for %v", tc, got)
		}
	}
}

func TestDeferredWorkCountsTowardsTheRequestQuota(t *testing.T) {
	b := newBench(t)
	b.set("user", Request, 1)
	var used time.Duration
	b.threadTime = func() time.Duration { return used }
	limit := b.limit(Request, "alice", "app")
	b.MeasureDeferred(limit, func() { used = 5 * time.Second })
	if got := b.RequestThrottle(limit); got != maxRequestThrottle {
		t.Errorf("throttled for %v, want %v", got, maxRequestThrottle)
	}
}

func TestSustainedCPUTimeIsNearTheRequestQuota(t *testing.T) {
	b := newBench(t)
	b.set("user", Request, 2.5)
	var used time.Duration
	for ; b.elapsed < 10*time.Minute; used += time.Millisecond {
		throttle := b.serve(time.Millisecond, 0)
		b.elapsed += throttle
	}
	if percent := 100 * used.Seconds() / b.elapsed.Seconds(); percent < 2.25 || percent > 2.75 {
		t.Errorf("the client used %.2f%% of a core, want about 2.5%%", percent)
	}
}

func TestWaitingHandlersHoldABoundedNumberOfThreads(t *testing.T) {
	b := newBench(t)
	b.set("user", Request, 1)
	limit, release := b.limit(Request, "alice", "app"), make(chan struct{})
	var entered, done sync.WaitGroup
	for range 2 * maxMeasured {
		entered.Add(1)
		done.Go(func() { b.Measure(limit, func() { entered.Done(); <-release }) })
	}
	entered.Wait()
	held := b.measuring.Load()
	close(release)
	if done.Wait(); held != maxMeasured || b.measuring.Load() != 0 {
		t.Errorf("%d threads were held and %d remain, want %d and 0", held, b.measuring.Load(), maxMeasured)
	}
}
