package throttle

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// byteBucket is a token bucket that holds one second's worth of bytes. Bytes that have arrived cannot be rejected, so
// the level may become negative, which delays later transfers.
type byteBucket struct {
	rate  int64 // 0: no limit
	level int64 // may be negative
	at    ident.Instant
}

// setRate changes the limit. A bucket that had no limit starts full.
func (b *byteBucket) setRate(now ident.Instant, rate int64) {
	if b.rate == rate {
		return
	}
	b.fill(now)
	if b.rate == 0 {
		b.level = rate
	}
	b.rate = rate
	b.level = max(min(b.level, rate), -rate) // an old debt delays by at most 1 s at the new rate
}

func (b *byteBucket) fill(now ident.Instant) {
	if b.rate > 0 && now > b.at {
		if missing := b.rate - b.level; float64(b.rate)*now.Sub(b.at).Seconds() >= float64(missing) {
			b.level = b.rate
		} else {
			add := int64(float64(b.rate) * now.Sub(b.at).Seconds())
			if add == 0 {
				return // less than 1 byte has accrued, so the time counts towards the next call
			}
			b.level += add
		}
	}
	b.at = now
}

func (b *byteBucket) take(now ident.Instant, n int64) {
	if b.rate > 0 {
		b.fill(now)
		b.level -= n
	}
}

// available returns how many bytes may be transferred now, or else how long to wait. It grants at least the bytes of 10
// ms, to avoid tiny responses.
func (b *byteBucket) available(now ident.Instant) (n int64, wait time.Duration) {
	if b.rate == 0 {
		return 1<<63 - 1, 0
	}
	b.fill(now)
	least := max(1, b.rate/100)
	if b.level >= least {
		return b.level, 0
	}
	missing := float64(least - b.level)
	return 0, max(time.Millisecond, time.Duration(missing/float64(b.rate)*float64(time.Second))+time.Microsecond)
}
