package relay

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/ident"
)

const ms = time.Millisecond

// store returns the duration of an upload or a download.
type store func() time.Duration

func logNormal(t *rapid.T, median, p99 time.Duration) store {
	random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
	return func() time.Duration {
		return time.Duration(float64(median) * math.Pow(float64(p99)/float64(median), random.NormFloat64()/2.326))
	}
}

// healthyStore has longer tails than S3, whose uploads and downloads have a 99th percentile of 400 and 200 ms.
func healthyStore(t *rapid.T) store { return logNormal(t, 100*ms, 420*ms) }

func steadyStore(t *rapid.T, from, to time.Duration) store {
	took := time.Duration(rapid.Int64Range(int64(from), int64(to)).Draw(t, "request"))
	return func() time.Duration { return took }
}

// traffic is a leader's rounds, whose responses a follower applies in order.
type traffic struct {
	Governor
	now, nextProbe, ready ident.Instant
	interval              time.Duration
	// relayed is the time during which rounds used the store.
	relayed     time.Duration
	suspensions int
}

func newTraffic(t *rapid.T) *traffic {
	return &traffic{interval: rapid.SampledFrom([]time.Duration{BacklogInterval, Interval, 3 * Interval}).Draw(t, "interval")}
}

// run sends rounds through one store, and probes through another.
func (r *traffic) run(duration time.Duration, rounds, probes store) {
	r.relayed, r.suspensions = 0, 0
	for end := r.now.Add(duration); r.now < end; r.now = r.now.Add(r.interval) {
		switch {
		case r.Allows(r.now):
			r.round(rounds(), rounds())
		case r.Suspended() != "" && r.now >= r.nextProbe:
			took := probes() + probes()
			r.nextProbe = r.now.Add(ProbeInterval)
			r.Probed(r.now, r.now.Add(min(took, 2*Timeout)), took < 2*Timeout)
		}
	}
}

func (r *traffic) round(upload, download time.Duration) {
	r.relayed += r.interval
	if max(upload, download) >= Timeout {
		r.Failed(r.now, r.now.Add(Timeout))
	} else {
		r.ready = max(r.ready, r.now.Add(upload+download))
		r.Delivered(1, r.now, r.ready)
	}
	if r.Suspended() != "" {
		r.suspensions++
	}
}

func TestAHealthyStoreIsNeverSuspended(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, healthy := &traffic{interval: Interval}, healthyStore(t)
		r.run(10*time.Minute, healthy, healthy)
		if r.suspensions > 0 || r.relayed < 9*time.Minute {
			t.Fatalf("%d suspensions, and relayed for %v of 10 minutes", r.suspensions, r.relayed)
		}
	})
}

func TestProducersWaitOnceForABadStoreAndTheRelayReturnsAfterIt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, good, bad := newTraffic(t), steadyStore(t, ms, 200*ms), steadyStore(t, 450*ms, 3*Timeout)
		want := Slow
		if bad() >= Timeout {
			want = Failing
		}
		for range rapid.IntRange(1, 3).Draw(t, "outages") {
			r.run(time.Duration(rapid.IntRange(15, 900).Draw(t, "seconds"))*time.Second, bad, bad)
			if r.suspensions != 1 || r.relayed > 4*time.Second || r.Suspended() != want {
				t.Fatalf("%d suspensions after relaying for %v; the cause is %q, want %q", r.suspensions, r.relayed, r.Suspended(), want)
			}
			r.run(35*time.Second, good, good)
			if r.suspensions > 0 || !r.Allows(r.now) {
				t.Fatalf("the relay has not returned: %+v", r.Governor)
			}
		}
	})
}

func TestAStoreNearTheLimitDoesNotFlap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		median := steadyStore(t, 300*ms, 450*ms)()
		r, near := newTraffic(t), logNormal(t, median, median*3/2)
		r.run(10*time.Minute, near, near)
		if r.suspensions > 1 {
			t.Fatalf("%d suspensions", r.suspensions)
		}
	})
}

// For example, the store throttles the rate of requests, or is slow only for the leader.
func TestMisleadingProbesRarelyReturnProducersToASlowStore(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newTraffic(t)
		r.run(time.Hour, steadyStore(t, 450*ms, 3*Timeout), steadyStore(t, ms, 200*ms))
		if r.suspensions > 11 || r.relayed > time.Hour/80 {
			t.Fatalf("%d suspensions, and relayed for %v", r.suspensions, r.relayed)
		}
	})
}

func TestFastLeadersDoNotHideASlowOne(t *testing.T) {
	var g Governor
	for now := ident.Instant(0); g.Suspended() == ""; now = now.Add(Interval) {
		for leader := range ident.NodeID(10) {
			g.Delivered(leader, now, now.Add(100*ms))
		}
		g.Delivered(10, now, now.Add(time.Second))
		if now.Sub(0) > 5*time.Second {
			t.Fatal("the relay is still in use")
		}
	}
}
