package fetcher

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// fetchFailure tracks a partition for which the leader returns errors.
type fetchFailure struct {
	code   int16
	since  time.Time
	logged bool
}

// failureLogDelay is how long errors must persist before they are logged, because every leader change causes a few.
const failureLogDelay = 3 * time.Second

// failed records a partition error. The core backs off for this partition alone. A replica that has left the loop is
// not recorded, because nothing would clear its entry.
func (f *Fetchers) failed(l *fetchLoop, r Replica, code int16) {
	err := kerr.TypedErrorForCode(code)
	f.Metrics.errors.WithLabelValues(err.Message).Inc()
	f.mu.Lock()
	if f.of[r] != l {
		f.mu.Unlock()
		return
	}
	failure := f.failing[r]
	if failure == nil {
		failure = &fetchFailure{since: time.Now()}
		f.failing[r] = failure
	}
	if failure.code != code {
		failure.code = code
		failure.logged = false
	}
	report := !failure.logged && time.Since(failure.since) >= failureLogDelay
	failure.logged = failure.logged || report
	f.mu.Unlock()
	if report {
		f.Env.Logger.Warn("failed to fetch a partition from its leader; retrying with backoff",
			"topic", r.Topic(), "index", r.ID().Index, "leader", l.route.Leader, "error", err)
	}
}

// succeeded clears a partition's failure.
func (f *Fetchers) succeeded(l *fetchLoop, r Replica) {
	f.mu.Lock()
	failure := f.failing[r]
	delete(f.failing, r)
	f.mu.Unlock()
	if failure != nil && failure.logged {
		f.Env.Logger.Info("resumed fetching a partition",
			"topic", r.Topic(), "index", r.ID().Index, "leader", l.route.Leader)
	}
}
