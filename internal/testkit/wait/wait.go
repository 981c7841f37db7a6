package wait

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// ErrExited reports that the process of Poll.Exited ended during a wait.
var ErrExited = errors.New("the process exited")

// Poll describes a wait.
type Poll struct {
	// Within is the time limit, which HIGHWATER_TEST_SCALE multiplies. Every is the pause between checks.
	Within, Every time.Duration
	// Exited, if set, is closed when the process that should bring about the condition exits. That ends the wait.
	Exited <-chan struct{}
}

// Until calls check until it returns nil. If the time limit or ctx ends first, the error wraps the last one of check.
// The context of check ends with the time limit.
func (p Poll) Until(ctx context.Context, check func(context.Context) error) error {
	within := Scaled(p.Within)
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	var last error
	for {
		err := check(ctx)
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // An interrupted check does not show what is missing.
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("not within %v: %w", within, last)
		case <-p.Exited:
			return fmt.Errorf("%w: %w", ErrExited, last)
		case <-time.After(p.Every):
		}
	}
}

// Must is Until that fails the test. It also works in a cleanup function, where the test's context has ended.
func (p Poll) Must(t testing.TB, what string, check func() error) {
	t.Helper()
	if err := p.Until(context.Background(), func(context.Context) error { return check() }); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// True adapts a condition to Must.
func True(holds func() bool) func() error {
	return func() error {
		if !holds() {
			return errors.New("the condition is false")
		}
		return nil
	}
}
