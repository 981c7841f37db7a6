package throttle

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/ident"
)

// In any period, a bucket passes at most its rate, a burst of 1 s and one extra response. A caller that waits for the
// returned time is served.
func TestBucketLetsPassWhatItsRateAllows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rate := int64(rapid.IntRange(1, 10_000_000).Draw(t, "rate"))
		var b byteBucket
		now := ident.Instant(rapid.IntRange(0, 1_000_000).Draw(t, "start"))
		b.setRate(now, rate)
		began, passed, largest := now, int64(0), int64(0)
		for range rapid.IntRange(1, 50).Draw(t, "answers") {
			available, wait := b.available(now)
			if wait > 0 {
				if available != 0 || wait > time.Duration(float64(largest+rate/100+2)/float64(rate)*float64(time.Second))+2*time.Millisecond {
					t.Fatalf("%d bytes available, and to wait %v", available, wait)
				}
				now = now.Add(wait)
				if _, again := b.available(now); again > time.Millisecond {
					t.Fatalf("waited %v, and is to wait %v more", wait, again)
				}
			} else {
				n := int64(rapid.IntRange(0, int(min(2*available, 20_000_000))).Draw(t, "bytes"))
				b.take(now, n)
				passed, largest = passed+n, max(largest, n)
			}
			now = now.Add(time.Duration(rapid.IntRange(0, 500).Draw(t, "ms")) * time.Millisecond)
			if most := float64(rate)*(1+now.Sub(began).Seconds()) + float64(largest) + 1; float64(passed) > most {
				t.Fatalf("%d bytes in %v, at most %v may", passed, now.Sub(began), most)
			}
		}
	})
}

func TestBucketAppliesANewRateImmediately(t *testing.T) {
	var b byteBucket
	now := ident.Instant(time.Second)
	if n, wait := b.available(now); n < 1<<60 || wait != 0 {
		t.Fatalf("no limit: %d, %v", n, wait)
	}
	b.setRate(now, 1000)
	b.take(now, 100_000)
	if _, wait := b.available(now); wait < 90*time.Second {
		t.Fatalf("99 seconds in debt: %v", wait)
	}
	b.setRate(now, 10_000_000)
	if _, wait := b.available(now); wait > 2*time.Second {
		t.Fatalf("a larger limit waits for a debt of the small one: %v", wait)
	}
	b.setRate(now, 10)
	if _, wait := b.available(now); wait > 2*time.Second {
		t.Fatalf("a smaller limit waits for a debt of the large one: %v", wait)
	}
	b.setRate(now, 0)
	if _, wait := b.available(now); wait != 0 {
		t.Fatalf("no limit any more: %v", wait)
	}
}
