package quota

import (
	"runtime"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// requestOverhead is charged for reading a request and writing its response, which happens outside of its handler.
	requestOverhead = 20 * time.Microsecond
	// maxMeasured bounds the threads that measured handlers hold while they wait. Further requests cost requestOverhead.
	maxMeasured = 128
	// maxRequestThrottle is Kafka's bound, so that one expensive request cannot end a consumer's session.
	maxRequestThrottle = sampleSpan
	// nanosPerPercent is the CPU time per second that a request_percentage of 1 allows.
	nanosPerPercent = float64(time.Second / 100)
)

// RequestThrottle returns for how long to throttle a client for the CPU time of its earlier requests.
func (q *Limiter) RequestThrottle(l Limit) time.Duration {
	return q.decide(l, func(now ident.Instant, b *bucket) time.Duration {
		return min(b.charge(now, 0, l.value*nanosPerPercent), maxRequestThrottle)
	})
}

// Measure calls a request's handler and charges its CPU time, which excludes the time that it waits.
func (q *Limiter) Measure(l Limit, handle func()) { q.chargeTime(l, requestOverhead+q.cpuTime(handle)) }

// MeasureDeferred is Measure for the work that a request causes after its handler has returned.
func (q *Limiter) MeasureDeferred(l Limit, work func()) { q.chargeTime(l, q.cpuTime(work)) }

func (q *Limiter) chargeTime(l Limit, used time.Duration) {
	q.use(l, func(now ident.Instant, b *bucket) { b.charge(now, int64(used), l.value*nanosPerPercent) })
}

func (q *Limiter) cpuTime(f func()) time.Duration {
	if q.measuring.Add(1) > maxMeasured {
		q.measuring.Add(-1)
		f()
		return 0
	}
	defer q.measuring.Add(-1)
	runtime.LockOSThread() // Go has no CPU clock for a goroutine.
	defer runtime.UnlockOSThread()
	began := q.threadTime()
	f()
	return q.threadTime() - began
}
