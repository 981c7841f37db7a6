package fetchstream

import (
	"testing"
	"time"
)

const (
	ms       = time.Millisecond
	loopback = ms / 10
	expiry   = maxFailedChecks * checkInterval
)

var start = time.Unix(1000, 0)

func settledAt(delay time.Duration) (r RoundTrip) {
	for range minSamples {
		r.Observe(start, delay, 0)
	}
	return r
}

func TestWindowFollowsTheShortestRoundTrip(t *testing.T) {
	for _, c := range []struct {
		samples []time.Duration
		want    int
		near    bool
	}{
		{nil, 1, false},
		{[]time.Duration{50 * ms, 50 * ms, 50 * ms}, 1, false},
		{[]time.Duration{50 * ms, 2 * ms, 9 * ms, 3 * ms}, 2, false},
		{[]time.Duration{ms, ms, ms, ms}, 2, false},
		{[]time.Duration{5 * ms, 5 * ms, 5 * ms, 5 * ms}, 5, false},
		{[]time.Duration{70 * ms, 70 * ms, 70 * ms, 70 * ms}, MaxWindow, false},
		{[]time.Duration{9 * ms, 9 * ms, 9 * ms, 9 * ms, ms - 1}, 1, true},
		{[]time.Duration{-ms}, 1, true},
	} {
		var r RoundTrip
		for _, sample := range c.samples {
			r.Observe(start, sample, 0)
		}
		if r.Window() != c.want || r.Wanted(start) == c.near {
			t.Errorf("%v: window %d, wanted %t", c.samples, r.Window(), r.Wanted(start))
		}
	}
}

func TestTheEstimateRisesOnlyIfThePathIsLonger(t *testing.T) {
	const step = 10 * ms // between responses
	type response struct {
		took  time.Duration
		bytes int
	}
	// every returns one response for each nth, and another for the rest.
	every := func(n int, nth, rest response) func(int) response {
		return func(i int) response {
			if i%n == n-1 {
				return nth
			}
			return rest
		}
	}
	always := func(r response) func(int) response { return every(1, r, r) }
	for name, c := range map[string]struct {
		before, want time.Duration
		responses    func(i int) response
	}{
		"a short path gets long":   {loopback, 8 * ms, every(7, response{8 * ms, 100}, response{50 * ms, 100})},
		"a long path gets longer":  {3 * ms, 70 * ms, always(response{70 * ms, 100})},
		"a path around 1 ms":       {ms - 1, ms - 1, always(response{2*ms - 1, 100})},
		"a busy host":              {loopback, loopback, every(1500, response{ms, 100}, response{9 * ms, 100})},
		"bulk on a short path":     {loopback, loopback, always(response{9 * ms, 1 << 20})},
		"a saturated link":         {3 * ms, 3 * ms, always(response{90 * ms, 1 << 20})},
		"small ones in that queue": {3 * ms, 3 * ms, every(5, response{90 * ms, 1 << 20}, response{90 * ms, 100})},
	} {
		r := settledAt(c.before)
		for i := range int(3 * expiry / step) {
			elapsed := time.Duration(i+1) * step
			if now, next := start.Add(elapsed), c.responses(i); r.Wanted(now) {
				r.Observe(now, next.took, next.bytes)
			}
			want := c.before
			if elapsed >= expiry {
				want = c.want
			}
			if r.shortest != want {
				t.Errorf("%s: the estimate is %s after %s, want %s", name, r.shortest, elapsed, want)
				break
			}
		}
	}
}

func TestAShortPathTakesOneSampleForEachCheck(t *testing.T) {
	r, samples := settledAt(loopback), 0
	for elapsed := ms; elapsed <= 5*checkInterval; elapsed += ms {
		if now := start.Add(elapsed); r.Wanted(now) {
			r.Observe(now, loopback, 100)
			samples++
		}
	}
	if samples != 5 {
		t.Errorf("got %d samples, want 5", samples)
	}
}

func TestASessionKeepsAWindowWithinAFactorOfTwo(t *testing.T) {
	for _, c := range []struct {
		delay  time.Duration
		window int
		want   bool
	}{
		{loopback, 1, true}, {loopback, 2, false}, {ms, 1, false}, {3 * ms, 2, true}, {4 * ms, 2, false},
		{7 * ms, MaxWindow, true}, {6 * ms, MaxWindow, false},
	} {
		if r := settledAt(c.delay); r.Suits(c.window) != c.want {
			t.Errorf("%s with window %d: want %t", c.delay, c.window, c.want)
		}
	}
}

func TestResponsesGrowUntilThePathIsSaturated(t *testing.T) {
	r := settledAt(10 * ms)
	for _, c := range []struct {
		took        time.Duration
		bytes, want int
	}{
		{10 * ms, 100, 256 << 10},
		{30 * ms, 256 << 10, 512 << 10},
		{31 * ms, 512 << 10, 512 << 10},
	} {
		if got := NextBytes(8, c.bytes, r.Saturated(c.took, c.bytes, false)); got != c.want {
			t.Errorf("after %d bytes in %s: got %d, want %d", c.bytes, c.took, got, c.want)
		}
	}
}
