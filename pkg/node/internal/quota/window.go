package quota

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// samples and sampleSpan are Kafka's defaults for quota.window.num and quota.window.size.seconds.
	samples    = 11
	sampleSpan = time.Second
	// minSpan is the time that a window covers when its newest sample begins.
	minSpan = (samples - 1) * sampleSpan

	// MaxThrottle bounds one throttle time, so that clients recover soon after a mistaken quota is corrected.
	MaxThrottle = 5 * time.Minute
)

// window counts bytes in the current sample and the 10 before it.
type window struct {
	newest int64 // the number of the current sample, counted from the clock's zero
	bytes  [samples]int64
}

func sampleAt(now ident.Instant) int64 { return int64(now) / int64(sampleSpan) }

// advance drops the samples that have expired, and returns the age of the current one.
func (w *window) advance(now ident.Instant) time.Duration {
	current := sampleAt(now)
	for n := max(w.newest+1, current-samples+1); n <= current; n++ {
		w.bytes[n%samples] = 0
	}
	// Concurrent callers read the clock before they take their turn, so now may lie in an earlier sample.
	w.newest = max(w.newest, current)
	return max(0, time.Duration(now)-time.Duration(w.newest)*sampleSpan)
}

// expired reports whether the window is equivalent to a new one.
func (w *window) expired(now ident.Instant) bool { return sampleAt(now)-w.newest >= samples }

func (w *window) total() (n int64) {
	for _, b := range w.bytes {
		n += b
	}
	return n
}

// charge counts n bytes. It returns Kafka's throttle time: by how much the window would have to be longer for its rate to
// equal the quota.
func (w *window) charge(now ident.Instant, n int64, bytesPerSecond float64) time.Duration {
	age := w.advance(now)
	w.bytes[w.newest%samples] += n
	return min(max(0, timeFor(w.total(), bytesPerSecond)-minSpan-age), MaxThrottle)
}

// admit counts n bytes if they are within the quota. Otherwise it returns the time until they will be.
//
// An empty window admits any size and returns the throttle time for it, so that a batch above the quota of a whole window is
// delayed but not unreadable.
func (w *window) admit(now ident.Instant, n int64, bytesPerSecond float64) (throttle time.Duration, admitted bool) {
	age := w.advance(now)
	used := w.total()
	if used == 0 || timeFor(used+n, bytesPerSecond) <= minSpan+age {
		return w.charge(now, n, bytesPerSecond), true
	}
	for ahead := int64(0); ; ahead++ {
		start := time.Duration(ahead)*sampleSpan - age
		if used == 0 {
			return start, false
		}
		if excess := timeFor(used+n, bytesPerSecond) - minSpan; excess < sampleSpan {
			return start + max(0, excess), false
		}
		used -= w.bytes[(w.newest+1+ahead)%samples] // the oldest sample expires
	}
}

// timeFor returns the time in which a quota allows n bytes, up to a bound that is above all that matter.
func timeFor(n int64, bytesPerSecond float64) time.Duration {
	return time.Duration(min(float64(n)*float64(time.Second)/bytesPerSecond, float64(2*MaxThrottle)))
}
