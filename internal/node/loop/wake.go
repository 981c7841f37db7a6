package loop

import (
	"context"
	"time"
)

// Every calls do once per interval until ctx ends.
func Every(ctx context.Context, interval time.Duration, do func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			do()
		}
	}
}

// Wake signals a loop without blocking. The channel must have a capacity of 1.
func Wake(kick chan struct{}) {
	select {
	case kick <- struct{}{}:
	default:
	}
}

// Wait blocks until the next Wake. It returns false if ctx ends first.
func Wait(ctx context.Context, kick <-chan struct{}) bool {
	select {
	case <-ctx.Done():
		return false
	case <-kick:
		return true
	}
}
