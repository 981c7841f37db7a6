package relay

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// MaxDelay limits the average time from a round until a follower has its records, which acks=all waits for. With S3's
	// delays, it is about 250 ms.
	MaxDelay = 750 * time.Millisecond
	// resumeDelay is lower, so that a store near the limit stays suspended.
	resumeDelay = 500 * time.Millisecond
	// ProbeInterval is the time between probes while the relay is suspended.
	ProbeInterval = 2 * time.Second
	// persistentFailures, each within forgetAfter of the previous pause, take at least 1.5 s. They distinguish an outage
	// from a slow request.
	persistentFailures = 3

	// An average covers about averageSpan of rounds. One delay stands for at most maxSampleSpan of it.
	averageSpan, maxSampleSpan = 2 * time.Second, 500 * time.Millisecond

	// A suspension lasts until the probes have been within MaxDelay for minHold. If they never exceeded it, they may not show what
	// slows the traffic, so a suspension within relapseWithin holds twice as long.
	minHold, maxHold, relapseWithin = 20 * time.Second, 10 * time.Minute, time.Minute
)

// Cause is the reason for a suspension.
type Cause string

// The causes.
const (
	Slow    Cause = "slow"
	Failing Cause = "failing"
)

// Governor decides whether a broker uses the store in one direction. It pauses briefly after a failure, which a healthy store
// also has now and then. It suspends the relay if failures persist, or if the average delay of a leader's records exceeds MaxDelay.
//
// Invariant ProbesAreFree: only probes end a suspension. They carry no records, so no producer waits for them.
//
// The zero value allows relaying.
type Governor struct {
	breaker Breaker
	// delays are by leader, so that fast ones do not hide a slow one.
	delays map[ident.NodeID]average

	cause  Cause // empty unless suspended
	probes average
	hold   time.Duration
	// until is the earliest end of the suspension, and afterwards its actual end.
	until ident.Instant
}

// average is an exponentially weighted moving average. The weight of a delay is the time since the previous one began, so the
// rate of rounds does not matter.
type average struct {
	delay time.Duration
	last  ident.Instant
}

func (a *average) add(began, now ident.Instant) {
	span := min(max(began.Sub(a.last), 0), maxSampleSpan)
	delay := min(now.Sub(began), 2*Timeout) // More is not the store's doing. Invariant BoundedWait.
	a.delay += time.Duration(float64(delay-a.delay) * float64(span) / float64(averageSpan))
	a.last = max(a.last, began)
}

// Allows reports whether to relay records.
func (g *Governor) Allows(now ident.Instant) bool { return g.cause == "" && g.breaker.Allows(now) }

// Suspended returns the cause of the current suspension, or "".
func (g *Governor) Suspended() Cause { return g.cause }

// Delivered records that a leader's records have taken from began until now.
func (g *Governor) Delivered(leader ident.NodeID, began, now ident.Instant) {
	if g.cause != "" {
		return
	}
	if g.delays == nil {
		g.delays = map[ident.NodeID]average{}
	}
	a := g.delays[leader]
	a.add(began, now)
	g.delays[leader] = a
	if a.delay > MaxDelay {
		g.suspend(Slow, now)
	}
}

// Failed records the failure of a request that carried records.
func (g *Governor) Failed(began, now ident.Instant) {
	if g.cause != "" {
		return
	}
	g.breaker.Failed(began, now)
	if g.breaker.failures >= persistentFailures {
		g.suspend(Failing, now)
	}
}

func (g *Governor) suspend(cause Cause, now ident.Instant) {
	hold := minHold
	if now.Sub(g.until) <= relapseWithin {
		hold = min(max(2*g.hold, minHold), maxHold)
	}
	*g = Governor{cause: cause, probes: average{delay: resumeDelay}, hold: hold, until: now.Add(hold)}
}

// Probed records the upload and download of an object without records, which can end a suspension.
func (g *Governor) Probed(began, now ident.Instant, succeeded bool) {
	if g.cause == "" {
		return
	}
	if succeeded {
		g.probes.add(began, now)
	} else {
		g.probes.add(began, began.Add(2*Timeout))
	}
	switch {
	case g.probes.delay > MaxDelay:
		g.hold, g.until = 0, now.Add(minHold)
	case g.probes.delay <= resumeDelay && now >= g.until:
		g.cause, g.until = "", now
	}
}
