package loop

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestGroupWaitsForAcceptedGoroutinesAndRejectsLaterOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var group Group
		var parent sync.WaitGroup
		group.StopWith(ctx, &parent)
		release := make(chan struct{})
		if !group.Go(func() { <-release }) {
			t.Fatal("a running group rejected a goroutine")
		}
		var ended atomic.Bool
		go func() { parent.Wait(); ended.Store(true) }()
		cancel()
		synctest.Wait()
		if ended.Load() {
			t.Error("the parent did not wait for the group's goroutine")
		}
		if group.Go(func() { t.Error("a rejected goroutine ran") }) {
			t.Error("a stopped group accepted a goroutine")
		}
		close(release)
		synctest.Wait()
		if !ended.Load() {
			t.Error("the parent still waits")
		}
	})
}
