package quota

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// sampleSpan and retention follow from Kafka's defaults for quota.window.size.seconds and quota.window.num.
	sampleSpan = time.Second
	retention  = 11 * sampleSpan
	// minSpan is the shortest time over which a rate is averaged. It allows an idle client a burst of that length.
	minSpan = retention - sampleSpan

	// maxThrottle bounds one throttle time, so that clients recover soon after a mistaken quota is corrected.
	maxThrottle = 5 * time.Minute
	// maxWithheldThrottle splits the wait for withheld records. Some clients, such as sarama, send heartbeats and commits on the
	// connection of their fetches. Muted for a whole window, they would lose their session and read the same records forever.
	maxWithheldThrottle = time.Second
)

// sample counts the bytes of up to sampleSpan. It expires when its last bytes are older than retention.
type sample struct {
	start, expiry ident.Instant
	bytes         int64
}

// span returns the time over which a window is averaged whose oldest sample is s. As in Kafka, whole samples are added to a
// window that is too short.
func (s sample) span(now ident.Instant) time.Duration {
	age := now.Sub(s.start)
	return max(age, minSpan+age%sampleSpan)
}

// window measures a rate of bytes, or of nanoseconds of CPU time. The times that it is given must not decrease.
type window struct {
	samples []sample // oldest first
}

// used drops the samples that have expired, and returns the bytes of the others.
func (w *window) used(now ident.Instant) (bytes int64) {
	w.samples = slices.DeleteFunc(w.samples, func(s sample) bool { return s.expiry <= now })
	for _, s := range w.samples {
		bytes += s.bytes
	}
	return bytes
}

// charge counts n bytes. It returns Kafka's throttle time: by how much the window would have to be longer for its rate to
// equal the quota.
func (w *window) charge(now ident.Instant, n int64, perSecond float64) time.Duration {
	used := w.used(now)
	if len(w.samples) == 0 || now.Sub(w.samples[len(w.samples)-1].start) >= sampleSpan {
		w.samples = append(w.samples, sample{start: now})
	}
	current := &w.samples[len(w.samples)-1]
	current.bytes += n
	current.expiry = now.Add(retention)
	return min(max(0, timeFor(used+n, perSecond)-w.samples[0].span(now)), maxThrottle)
}

// admit counts n bytes if they are within the quota. Otherwise it returns the time until they will be, up to maxWithheldThrottle.
//
// An empty window admits any size and returns the throttle time for it, so that a batch above the quota of a whole window is
// delayed but not unreadable.
func (w *window) admit(now ident.Instant, n int64, perSecond float64) (throttle time.Duration, admitted bool) {
	used, at := w.used(now), now
	for _, oldest := range w.samples {
		// The span grows with time: up to retention within each sampleSpan, and beyond it only with the age of the window.
		needed := timeFor(used+n, perSecond)
		fits := oldest.start.Add(needed)
		if needed < retention {
			fits = at.Add(needed - oldest.span(at))
		}
		if fits < oldest.expiry {
			at = max(at, fits)
			break
		}
		used, at = used-oldest.bytes, oldest.expiry
	}
	if at > now {
		return min(at.Sub(now), maxWithheldThrottle), false
	}
	return w.charge(now, n, perSecond), true
}

// timeFor returns the time in which a quota allows n bytes. The bound prevents an overflow.
func timeFor(n int64, perSecond float64) time.Duration {
	return time.Duration(min(float64(n)*float64(time.Second)/perSecond, float64(2*maxThrottle)))
}
