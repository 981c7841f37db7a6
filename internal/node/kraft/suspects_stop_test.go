package kraft

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// staleContext calls after between reading its error and returning it, like a goroutine that is preempted there.
type staleContext struct {
	context.Context
	after func()
}

func (c staleContext) Err() error {
	defer c.after()
	return c.Context.Err()
}

// Heartbeat connections close as the node stops, and their callbacks are not among the goroutines that it waits for.
func TestNoProbeStartsAfterTheLoopsHaveEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSuspects(loopOf(t).controllerLoop, nil, func() *metadata.Image {
			t.Error("a probe ran after the loops had ended")
			return metadata.Empty()
		})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		s.start(staleContext{ctx, func() { cancel(); running.Wait() }}, &running)
		conn, lose := context.WithCancel(t.Context())
		s.heard(conn, contact{id: 1, brokerEpoch: 1})
		lose()
		synctest.Wait()
		if ctx.Err() == nil {
			cancel()
			t.Error("the lost connection was not handled")
		}
	})
}
