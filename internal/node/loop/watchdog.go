package loop

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/pprof"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// WatchdogInterval is the time between samples.
	WatchdogInterval = time.Second
	// stuckAfter is how long a loop may spend on one step before /livez fails.
	stuckAfter = time.Minute
)

// Activity is how a loop reports to the watchdog. The zero value is idle. It is safe for concurrent use.
type Activity struct {
	steps atomic.Uint64
	busy  atomic.Bool
}

// Begin starts a step that must not block indefinitely.
func (a *Activity) Begin() {
	a.Advance()
	a.busy.Store(true)
}

// Advance reports progress within a long step.
func (a *Activity) Advance() { a.steps.Add(1) }

// Idle reports that the loop is waiting for work.
func (a *Activity) Idle() { a.busy.Store(false) }

// Watchdog detects loops that are stuck in one step. It takes none of their locks. It counts its own ticks instead
// of reading a clock, so a pause of the whole process counts as a single interval.
type Watchdog struct {
	logger      *slog.Logger
	suspensions []func() bool
	loops       []watchedLoop
	failure     atomic.Pointer[error]
}

type watchedLoop struct {
	name     string
	activity *Activity
	steps    uint64 // at the previous sample
	blocked  time.Duration
}

// NewWatchdog returns a watchdog without loops.
func NewWatchdog(logger *slog.Logger) *Watchdog { return &Watchdog{logger: logger} }

// SuspendWhile adds a condition under which a restart would do harm, so that no loop counts as stuck. The condition
// must not block. SuspendWhile must be called before Run.
func (w *Watchdog) SuspendWhile(condition func() bool) {
	w.suspensions = append(w.suspensions, condition)
}

// Watch adds a loop. It must be called before Run.
func (w *Watchdog) Watch(name string, activity *Activity) {
	w.loops = append(w.loops, watchedLoop{name: name, activity: activity})
}

// Err names the loops that are stuck, if any.
func (w *Watchdog) Err() error {
	if err := w.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Run takes a sample at each tick until ctx ends. Ticks are expected once per WatchdogInterval.
func (w *Watchdog) Run(ctx context.Context, ticks <-chan time.Time) {
	defer w.failure.Store(nil)
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
			w.Sample()
		}
	}
}

// Sample checks each loop once. It must not be called concurrently.
func (w *Watchdog) Sample() {
	suspended := slices.ContainsFunc(w.suspensions, func(holds func() bool) bool { return holds() })
	var stuck []string
	for i := range w.loops {
		loop := &w.loops[i]
		if steps := loop.activity.steps.Load(); suspended || steps != loop.steps || !loop.activity.busy.Load() {
			loop.steps, loop.blocked = steps, 0
			continue
		}
		loop.blocked += WatchdogInterval
		if loop.blocked >= stuckAfter {
			stuck = append(stuck, loop.name)
		}
	}
	if len(stuck) == 0 {
		if w.failure.Swap(nil) != nil {
			w.logger.Info("liveness check passes again")
		}
		return
	}
	err := fmt.Errorf("no progress for %s in: %s; check the disk and restart the node (its log has a goroutine dump)",
		stuckAfter, strings.Join(stuck, ", "))
	if w.failure.Swap(&err) == nil {
		var stacks strings.Builder
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1) // a Builder does not fail
		w.logger.Error("liveness check failed", "error", err, "goroutines", stacks.String())
	}
}
