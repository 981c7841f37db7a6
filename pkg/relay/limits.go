package relay

import "time"

const (
	// Interval is the time between rounds. A round costs one upload, and one download for each follower.
	Interval = 100 * time.Millisecond
	// BacklogInterval replaces it after a round in which a size limit has kept records out of a response.
	BacklogInterval = 10 * time.Millisecond
	// Timeout limits an upload or a download. Invariant BoundedWait.
	Timeout = time.Second
	// MinLagTime is the lowest replica.lag.time.max.ms that allows relaying. A follower's lag is measured at most twice as long
	// as it is, and includes both timeouts and the wait for a round.
	MinLagTime = 10 * time.Second

	// MaxResponseBytes limits the records of a response, so that its download fits a buffer of 4 MiB.
	MaxResponseBytes = 3584 << 10
)
