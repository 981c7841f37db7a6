package quota

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// tokens is a token bucket that holds the quota of the time retention. It counts the missing tokens, so zero is full.
type tokens struct {
	spent, perSecond float64
	at               ident.Instant
}

func (t *tokens) spentAt(now ident.Instant) float64 {
	return max(0, t.spent-t.perSecond*now.Sub(t.at).Seconds())
}

// spend takes n tokens, even if fewer are left. A changed quota also applies to the time since the last call.
func (t *tokens) spend(now ident.Instant, n int, perSecond float64) {
	t.perSecond = perSecond
	t.spent, t.at = t.spentAt(now)+float64(n), now
}

// debt returns the time until the bucket would no longer be overdrawn, if pending more tokens were spent now.
func (t *tokens) debt(now ident.Instant, pending int, perSecond float64) time.Duration {
	t.spend(now, 0, perSecond)
	seconds := (t.spent+float64(pending))/perSecond - retention.Seconds()
	return time.Duration(min(max(0, seconds), maxThrottle.Seconds()) * float64(time.Second))
}

// Mutations is the access.Meter of one request. It is not safe for concurrent use.
type Mutations struct {
	limiter   *Limiter
	limit     Limit
	strict    bool
	charged   int
	throttled bool
}

// Mutations returns the meter for a request. strict means that its version has THROTTLING_QUOTA_EXCEEDED.
func (q *Limiter) Mutations(l Limit, strict bool) *Mutations {
	return &Mutations{limiter: q, limit: l, strict: strict}
}

// Admit allows a topic of any size unless the bucket is overdrawn. Without strict, it allows every topic.
func (m *Mutations) Admit(partitions int) bool {
	if !m.strict {
		m.throttled = true
		return true
	}
	var debt time.Duration
	m.limiter.use(m.limit, func(now ident.Instant, b *bucket) {
		debt = b.tokens.debt(now, partitions-m.charged, m.limit.value)
	})
	m.throttled = m.throttled || debt > 0
	return debt == 0
}

// Charge implements access.Meter.
func (m *Mutations) Charge(partitions int) {
	m.limiter.use(m.limit, func(now ident.Instant, b *bucket) {
		b.tokens.spend(now, partitions-m.charged, m.limit.value)
	})
	m.charged = partitions
}

// Throttle returns the throttle time of the response. As in Kafka, a strict request has one only if a topic was
// rejected, and any other only if it changed a topic.
func (m *Mutations) Throttle() time.Duration {
	return m.limiter.decide(m.limit, func(now ident.Instant, b *bucket) time.Duration {
		if !m.throttled {
			return 0
		}
		return b.tokens.debt(now, 0, m.limit.value)
	})
}
