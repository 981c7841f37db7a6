package relay

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// The first pause is short, because a healthy store also has a slow request now and then.
	firstPause, maxDoublings = 500 * time.Millisecond, 6
	// forgetAfter a pause without another failure, the next one counts as the first.
	forgetAfter = 10 * time.Second
)

// Breaker pauses the relay after a failure, for twice as long each time and at most 32 s. The zero value allows
// relaying.
type Breaker struct {
	failures int
	until    ident.Instant
}

// Allows reports whether to use the store.
func (b *Breaker) Allows(now ident.Instant) bool { return b.failures == 0 || now >= b.until }

// Failed records the failure of a request. It ignores one that began before the last pause has ended, because the requests in
// flight fail together.
func (b *Breaker) Failed(began, now ident.Instant) {
	if !b.Allows(began) {
		return
	}
	if now.Sub(b.until) > forgetAfter {
		b.failures = 0
	}
	b.until = now.Add(firstPause << min(b.failures, maxDoublings))
	b.failures++
}
