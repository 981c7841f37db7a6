package quota

import (
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// logInterval spaces the log lines that name a throttled client.
const logInterval = 10 * time.Second

// Limiter enforces the quotas of the latest metadata. It is safe for concurrent use, and a client without a quota takes no lock.
type Limiter struct {
	now    func() ident.Instant
	logger *slog.Logger
	// rules has nil for a kind without quotas.
	rules [kinds]atomic.Pointer[rules]
	// image is the argument of the last Update.
	image *metadata.Image
	// threadTime returns the CPU time of the calling thread, and measuring counts the calls of Measure in progress.
	threadTime func() time.Duration
	measuring  atomic.Int32

	mu      sync.Mutex
	buckets buckets
	counts  [kinds]counts
	nextLog ident.Instant
}

// NewLimiter returns a Limiter without quotas that reads monotonic time from now.
func NewLimiter(now func() ident.Instant, logger *slog.Logger) *Limiter {
	return &Limiter{now: now, logger: logger, image: metadata.Empty(), buckets: newBuckets(), threadTime: threadTime}
}

// Update applies the quotas of an image. Buckets keep the usage that they have counted. Calls must not overlap.
func (q *Limiter) Update(image *metadata.Image) {
	previous := q.image
	if q.image = image; image.SameQuotas(previous) {
		return
	}
	for kind, r := range newRules(image) {
		if r != nil {
			q.rules[kind].Store(&r)
		} else {
			q.rules[kind].Store(nil)
		}
	}
}

// MetadataChanged calls Update.
func (q *Limiter) MetadataChanged(_ *metadata.Delta, image *metadata.Image) { q.Update(image) }

// Lookup returns the quota of a client, if it has one. user is the principal's name.
func (q *Limiter) Lookup(kind Kind, user, clientID string) (Limit, bool) {
	r := q.rules[kind].Load()
	if r == nil {
		return Limit{}, false
	}
	return r.lookup(kind, user, clientID)
}

// Charge counts bytes that were transferred already, and returns for how long to throttle the client, in whole milliseconds.
func (q *Limiter) Charge(l Limit, bytes int64) time.Duration {
	return q.decide(l, func(now ident.Instant, b *bucket) time.Duration { return b.charge(now, bytes, l.value) })
}

// Borrow is Charge for a client that must not be muted for long. It gets no further bytes while Debt is above 0.
func (q *Limiter) Borrow(l Limit, bytes int64) {
	q.use(l, func(now ident.Instant, b *bucket) { b.repaid = max(b.repaid, now.Add(b.charge(now, bytes, l.value))) })
}

// Debt returns the next part of the throttle time for borrowed bytes, in whole milliseconds.
func (q *Limiter) Debt(l Limit) time.Duration {
	return q.decide(l, func(now ident.Instant, b *bucket) time.Duration {
		return min(max(b.repaid.Sub(now), 0), maxWithheldThrottle)
	})
}

// Admit decides whether bytes may be transferred, and counts them if so. It also returns for how long to throttle the client,
// in whole milliseconds, which is above 0 if they may not.
func (q *Limiter) Admit(l Limit, bytes int64) (throttle time.Duration, admitted bool) {
	throttle = q.decide(l, func(now ident.Instant, b *bucket) (d time.Duration) {
		d, admitted = b.admit(now, bytes, l.value)
		return d
	})
	return throttle, admitted
}

// use calls f with the client's bucket.
func (q *Limiter) use(l Limit, f func(ident.Instant, *bucket)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := q.now()
	b, _ := q.buckets.find(now, l)
	f(now, b)
}

// decide is like use for the throttle time of a request, which it rounds up, counts and logs.
func (q *Limiter) decide(l Limit, throttleOf func(ident.Instant, *bucket) time.Duration) time.Duration {
	q.mu.Lock()
	now := q.now()
	b, overflow := q.buckets.find(now, l)
	throttle := (throttleOf(now, b) + time.Millisecond - 1).Truncate(time.Millisecond)
	q.counts[l.kind].add(throttle, overflow)
	report := throttle > 0 && now >= q.nextLog
	if report {
		q.nextLog = now.Add(logInterval)
	}
	q.mu.Unlock()
	if report {
		q.logger.Info("throttled a client that exceeds its quota", "quota", l.kind.String(),
			"value", strconv.FormatFloat(l.value, 'f', -1, 64),
			"user", l.user, "clientID", fmt.Sprintf("%.128s", l.clientID), "throttle", throttle)
	}
	return throttle
}
