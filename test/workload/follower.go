package workload

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/internal/wire/observer"
)

// Follower is a running observer. An error that ends it is in State().Err.
type Follower struct {
	*observer.Observer
	cancel context.CancelFunc
	done   chan struct{}
}

// Follow returns once it has read everything that is committed, and follows until Stop. ctx limits only the start.
func Follow(ctx context.Context, config observer.Config) (*Follower, error) {
	config.Log = slog.New(slog.DiscardHandler)
	o, err := observer.New(config)
	if err != nil {
		return nil, err
	}
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	f := &Follower{Observer: o, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(f.done)
		_ = o.Run(running) // The state has the error.
	}()
	ctx, stop := context.WithTimeout(ctx, wait.Scaled(3*time.Minute))
	defer stop()
	select {
	case <-o.CaughtUpOnce():
		return f, nil
	case <-f.done:
	case <-ctx.Done():
	}
	state := o.State()
	f.Stop()
	return nil, fmt.Errorf("read the metadata log: %w; tried %s", errors.Join(state.Err, ctx.Err()), state.Tried())
}

// Stop returns after the last call of OnStep.
func (f *Follower) Stop() {
	f.cancel()
	<-f.done
}
