package wait

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestUntilEndsWithSuccessTheLimitOrTheProcess(t *testing.T) {
	missing, exited := errors.New("missing"), make(chan struct{})
	close(exited)
	for name, c := range map[string]struct {
		exited <-chan struct{}
		second func(context.Context) error // the first check fails
		want   error
		after  time.Duration
	}{
		"success":           {nil, func(context.Context) error { return nil }, nil, time.Second},
		"limit":             {nil, func(context.Context) error { return missing }, missing, Scaled(time.Minute)},
		"interrupted check": {nil, func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, missing, Scaled(time.Minute)},
		"exit":              {exited, nil, ErrExited, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := Poll{Within: time.Minute, Every: time.Second, Exited: c.exited}.Until(t.Context(), func(ctx context.Context) error {
				if time.Since(began) == 0 {
					return missing
				}
				return c.second(ctx)
			})
			if !errors.Is(err, c.want) || time.Since(began) != c.after {
				t.Errorf("%s: got %v after %v, want %v after %v", name, err, time.Since(began), c.want, c.after)
			}
		})
	}
}
