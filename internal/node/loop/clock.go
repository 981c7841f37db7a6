package loop

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Clock provides monotonic time for the cores, the cluster's time for timestamps and expiry, and the host's wall clock
// for credentials and node events. It is safe for concurrent use.
type Clock struct {
	start time.Time
	ahead *atomic.Int64 // of the machine's calendar, in ns; only tests move it
	// others is nil for a clock that trusts itself.
	others *atomic.Pointer[clustertime.Clocks]
}

// NewClock returns a clock whose monotonic time starts at 0, and whose wall clock is the cluster's time.
func NewClock() Clock { return Clock{start: time.Now(), ahead: new(atomic.Int64)} }

// NewNodeClock returns a clock by which nothing expires until Observe or ObserveAlone is called.
func NewNodeClock() Clock {
	c := NewClock()
	c.others = new(atomic.Pointer[clustertime.Clocks])
	c.others.Store(new(clustertime.Clocks))
	return c
}

// Now returns the monotonic time.
func (c Clock) Now() ident.Instant { return ident.Instant(time.Since(c.start)) }

// Until returns the time remaining until t, which is negative once t has passed.
func (c Clock) Until(t ident.Instant) time.Duration {
	if t == ident.Never {
		return 1<<63 - 1
	}
	return t.Sub(c.Now())
}

// WallAt converts a monotonic instant to wall-clock time.
func (c Clock) WallAt(t ident.Instant) time.Time {
	return c.start.Add(time.Duration(t) + time.Duration(c.ahead.Load()))
}

// Wall returns the host's wall clock, which nothing may be deleted by.
func (c Clock) Wall() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

// WallMillis returns the cluster's time for a timestamp, in Unix milliseconds.
func (c Clock) WallMillis() int64 { return c.Time().Ms }

// PassedMillis returns the cluster's time for an expiry, in Unix milliseconds.
func (c Clock) PassedMillis() int64 { return c.Time().PassedMs() }

// Time returns the cluster's time.
func (c Clock) Time() clustertime.Time {
	t, _ := c.read()
	return t
}

// Error returns how wrong the host's wall clock may be.
func (c Clock) Error() time.Duration {
	t, ownMs := c.read()
	return t.Error(ownMs)
}

func (c Clock) read() (_ clustertime.Time, ownMs int64) {
	now := time.Now()
	ownMs = now.Add(time.Duration(c.ahead.Load())).UnixMilli()
	if c.others == nil {
		return clustertime.Time{Ms: ownMs}, ownMs
	}
	return c.others.Load().Time(ident.Instant(now.Sub(c.start)), ownMs), ownMs
}

// Observe records what another node's wall clock showed at an instant.
func (c Clock) Observe(node ident.NodeID, at ident.Instant, wallMs int64) {
	for {
		old := c.others.Load()
		if c.others.CompareAndSwap(old, new(old.With(node, at, wallMs))) {
			return
		}
	}
}

// ObserveAlone records that the cluster has no other clock. It must not be concurrent with Observe.
func (c Clock) ObserveAlone() {
	c.others.Store(new(c.others.Load().Alone(c.Now(), c.Wall().UnixMilli())))
}

// clockFileInterval is how often the file is read that sets a node's calendar.
const clockFileInterval = 100 * time.Millisecond

// FollowFile polls a file for the wall-clock offset until ctx ends. A missing file means no offset.
func (c Clock) FollowFile(ctx context.Context, file string, logger *slog.Logger) {
	last := ""
	Every(ctx, clockFileInterval, func() {
		raw, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			raw, err = []byte("0s"), nil
		}
		text := strings.TrimSpace(string(raw))
		if err == nil && text == last {
			return
		}
		ahead, parseErr := time.ParseDuration(text)
		if err == nil && parseErr != nil {
			err = fmt.Errorf("expected a duration such as -90s: %w", parseErr)
		}
		if err != nil {
			logger.Warn("failed to read the clock offset file; the offset is unchanged", "file", file, "error", err)
			return
		}
		last = text
		if c.ahead.Swap(int64(ahead)) != int64(ahead) {
			logger.Warn("applied a test offset to the wall clock", "ahead", ahead)
		}
	})
}

// SetWallOffset shifts the wall clock relative to the host's. The monotonic clock is unaffected.
func (c Clock) SetWallOffset(offset time.Duration) { c.ahead.Store(int64(offset)) }

// Advanced returns a copy whose monotonic clock is d ahead.
func (c Clock) Advanced(d time.Duration) Clock {
	return Clock{start: c.start.Add(-d), ahead: c.ahead, others: c.others}
}
