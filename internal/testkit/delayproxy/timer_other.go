//go:build !linux

package delayproxy

import (
	"context"
	"time"
)

type timer struct{ ctx context.Context }

func newTimer(ctx context.Context) (timer, error) { return timer{ctx}, nil }

func (t timer) sleep(d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-t.ctx.Done():
		return t.ctx.Err()
	}
}
