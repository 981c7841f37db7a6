package wire

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SizeBytes returns the size of the request's header and body on the wire, or 0 if it has no connection of its own.
func (r *Request) SizeBytes() int64 {
	if r.exchange == nil {
		return 0
	}
	return r.exchange.requestBytes - 4
}

// Mute delays the reading of the connection's next request until d has passed (KIP-219). Responses are still written. Call it
// before responding, from any goroutine. It never shortens an earlier delay.
func (r *Request) Mute(d time.Duration) {
	c := r.conn
	if c == nil {
		return
	}
	r.usage.Throttled = max(r.usage.Throttled, d)
	until := time.Now().Add(d)
	for {
		earlier := c.mutedUntil.Load()
		if earlier != nil && earlier.After(until) || c.mutedUntil.CompareAndSwap(earlier, &until) {
			return
		}
	}
}

// reportThrottle raises the throttle time of a response that has one to r.ThrottleMillis.
func (r *Request) reportThrottle(resp kmsg.Response) {
	if r.ThrottleMillis == 0 {
		return
	}
	if throttled, ok := resp.(interface {
		kmsg.ThrottleResponse
		kmsg.SetThrottleResponse
	}); ok {
		millis, _ := throttled.Throttle()
		throttled.SetThrottle(max(millis, r.ThrottleMillis))
	}
}

// awaitUnmuted returns false if the connection was closed or drained while it was muted.
//
// The reader calls it between the size of a request and the reservations for it. A muted connection therefore holds none of the
// listener's memory, and until its next request arrives it notices a client that leaves.
func (c *conn) awaitUnmuted() bool {
	for until := c.mutedUntil.Load(); until != nil; until = c.mutedUntil.Load() {
		select {
		case <-time.After(time.Until(*until)):
			c.mutedUntil.CompareAndSwap(until, nil)
		case <-c.readCtx.Done():
			return false
		}
	}
	return true
}
