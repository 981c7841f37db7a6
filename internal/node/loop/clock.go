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

	"github.com/highwater-io/highwater/pkg/ident"
)

// Clock provides monotonic time for the cores, and wall-clock time for record timestamps, retention and reporting.
// Safety never depends on the wall clock.
type Clock struct {
	start time.Time
	ahead *atomic.Int64 // of the machine's calendar, in ns; only tests move it
}

// NewClock returns a clock whose monotonic time starts at 0.
func NewClock() Clock { return Clock{start: time.Now(), ahead: new(atomic.Int64)} }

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

// Wall returns the wall-clock time.
func (c Clock) Wall() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

// WallMillis returns the wall-clock time in Unix milliseconds.
func (c Clock) WallMillis() int64 { return c.Wall().UnixMilli() }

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
func (c Clock) Advanced(d time.Duration) Clock { return Clock{start: c.start.Add(-d), ahead: c.ahead} }
