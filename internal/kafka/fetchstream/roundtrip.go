package fetchstream

import "time"

const (
	// MaxWindow limits the requests that a leader holds for a session. With Spare it stays below the 16 requests that
	// a server reads from a connection, so that an acknowledgement is always read.
	MaxWindow = 12
	// Spare is the number of requests beyond the window that may report a changed fetch position. For each, the leader
	// responds to its oldest request.
	Spare = 2

	// spacing is the shortest round trip that is pipelined, and the part of a longer one that each request covers. More
	// requests would cost more CPU time than they save in latency, because fewer records share a response.
	spacing = time.Millisecond
	// minSamples keeps a slow first response, which includes connecting, from deciding the window.
	minSamples = 4

	// SaturatedWindow keeps a saturated path busy: one response is in transfer, and the next waits.
	SaturatedWindow = 2
	// A response of at least largeResponse bytes that takes more than slowFactor round trips shows a saturated path.
	// A smaller one is late because a process has paused.
	largeResponse = 128 << 10
	slowFactor    = 3
	// firstBurst is what a quiet session lets the leader send before the follower can notice a saturated path.
	firstBurst = 2 << 20
)

// RoundTrip estimates the delay of the path to a leader as the shortest one observed. Every sample also includes
// transfer and scheduling, so none is too short. The zero value has no samples.
type RoundTrip struct {
	shortest time.Duration
	samples  int
}

// Observe takes the duration of a request, less the time for which the leader held it.
func (r *RoundTrip) Observe(sample time.Duration) {
	if r.samples == 0 || sample < r.shortest {
		r.shortest = max(sample, 0)
	}
	r.samples = min(r.samples+1, minSamples)
}

// Near reports that no further sample can raise the window above 1.
func (r *RoundTrip) Near() bool { return r.samples > 0 && r.shortest < spacing }

// Window returns how many requests to keep in flight while records arrive.
func (r *RoundTrip) Window() int {
	if r.samples < minSamples || r.Near() {
		return 1
	}
	return int(max(2, min(r.shortest/spacing, MaxWindow)))
}

// Saturated reports whether a response was limited by the bandwidth of the path or of the follower's disk. More
// responses in flight would then only queue, and delay the records of other partitions.
func (r *RoundTrip) Saturated(sample time.Duration, bytes int) bool {
	return bytes >= largeResponse && sample > slowFactor*r.shortest
}

// NextBytes returns the size limit for a request in a window, given the last response. The limit doubles with each
// full response until the path is saturated.
func (r *RoundTrip) NextBytes(window int, sample time.Duration, bytes int) int {
	if !r.Saturated(sample, bytes) {
		bytes *= 2
	}
	return max(bytes, firstBurst/window)
}
