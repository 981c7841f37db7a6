package loop

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/nodetest"
)

func TestWatchdogFailsOnlyWhileAStepMakesNoProgress(t *testing.T) {
	var logged bytes.Buffer
	var loop Activity
	w := NewWatchdog(slog.New(slog.NewTextHandler(&logged, nil)))
	w.Watch("example", &loop)
	if err := nodetest.SampleFor(w, time.Hour); err != nil {
		t.Fatalf("idle loop: %v", err)
	}
	loop.Begin()
	for range 10 {
		loop.Advance()
		if err := nodetest.SampleFor(w, stuckAfter); err != nil {
			t.Fatalf("slow loop: %v", err)
		}
	}
	for range 2 {
		if err := nodetest.SampleFor(w, WatchdogInterval); err == nil || !strings.Contains(err.Error(), "example") {
			t.Fatalf("stuck loop: %v", err)
		}
	}
	if dumps := strings.Count(logged.String(), "goroutine profile"); dumps != 1 {
		t.Errorf("logged %d goroutine dumps, want 1", dumps)
	}
	loop.Idle()
	if err := nodetest.SampleFor(w, WatchdogInterval); err != nil {
		t.Errorf("recovered loop: %v", err)
	}
}
