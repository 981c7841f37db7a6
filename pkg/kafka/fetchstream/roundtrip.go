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

	// The estimate is checked once per checkInterval, and expires after maxFailedChecks in a row. A busy host rarely
	// delays every sample for that long.
	checkInterval   = 2 * time.Second
	maxFailedChecks = 10
	// changeFactor is how much an estimate must rise, or a window change, to replace the current one. Otherwise a path
	// near a threshold would keep restarting its session.
	changeFactor = 2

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
// transfer and scheduling, so none is too short. If no sample confirms the estimate for 20 s, the shortest one that no
// large response has delayed replaces it. The zero value has no samples.
type RoundTrip struct {
	shortest time.Duration
	samples  int

	nextCheck    time.Time
	failedChecks int
	successor    time.Duration // the shortest sample since the first failed check
	lastLarge    time.Time     // when the last large response arrived
}

// Observe takes the duration of a request, less the time for which the leader held it, and the size of its records.
func (r *RoundTrip) Observe(now time.Time, sample time.Duration, bytes int) {
	if r.samples == 0 || sample < r.shortest {
		r.shortest = max(sample, 0)
	}
	r.samples = min(r.samples+1, minSamples)
	if bytes >= largeResponse {
		r.lastLarge = now
	}
	switch {
	case sample < changeFactor*max(r.shortest, spacing):
		r.failedChecks, r.nextCheck = 0, now.Add(checkInterval)
	case now.Sub(r.lastLarge) >= sample: // Otherwise it may measure the bandwidth.
		r.contradict(now, sample)
	}
}

// contradict takes a sample that is too long for the estimate.
func (r *RoundTrip) contradict(now time.Time, sample time.Duration) {
	if r.failedChecks == 0 || sample < r.successor {
		r.successor = sample
	}
	if !r.Due(now) {
		return
	}
	r.nextCheck = now.Add(checkInterval)
	if r.failedChecks++; r.failedChecks == maxFailedChecks {
		r.shortest, r.failedChecks = r.successor, 0
	}
}

// Due reports whether the estimate needs a check. A saturated path has no sample for that, unless the follower lets its
// queue drain and requests an empty response.
func (r *RoundTrip) Due(now time.Time) bool { return r.samples > 0 && !now.Before(r.nextCheck) }

// Wanted reports whether a request should take a sample. A short path needs only one for each check that succeeds.
func (r *RoundTrip) Wanted(now time.Time) bool { return !r.near() || r.failedChecks > 0 || r.Due(now) }

func (r *RoundTrip) near() bool { return r.samples > 0 && r.shortest < spacing }

// Window returns how many requests to keep in flight while records arrive.
func (r *RoundTrip) Window() int {
	if r.samples < minSamples || r.near() {
		return 1
	}
	return int(max(2, min(r.shortest/spacing, MaxWindow)))
}

// Suits reports whether a session can keep its window.
func (r *RoundTrip) Suits(window int) bool {
	return max(window, r.Window()) < changeFactor*min(window, r.Window())
}

// Saturated reports whether a response was limited by the bandwidth of the path or of the follower's disk. More
// responses in flight would then only queue, and delay the records of other partitions. inBulk is set for a response
// between large ones, which can be small at the end of a segment or before a large batch.
func (r *RoundTrip) Saturated(sample time.Duration, bytes int, inBulk bool) bool {
	return (bytes >= largeResponse || inBulk) && sample > slowFactor*r.shortest
}

// NextBytes returns the size limit for a request in a window, given the last response. The limit doubles with each
// full response until the path is saturated.
func NextBytes(window, bytes int, saturated bool) int {
	if !saturated {
		bytes *= 2
	}
	return max(bytes, firstBurst/window)
}
