package session

import (
	"context"
	"time"
)

// Watch reads and shows a report, with a pause in between, until ctx ends or show fails. It passes the errors of read to
// fail and continues, because it is most needed while things are failing.
func Watch[T any](ctx context.Context, s *Session, pause time.Duration, read func(context.Context) (T, error), show func(T) error, fail func(error)) error {
	for {
		bounded, cancel := s.WithTimeout(ctx)
		report, err := read(bounded)
		cancel()
		switch {
		case ctx.Err() != nil:
			return nil //nolint:nilerr // An interrupt is the normal way to end.
		case err != nil:
			fail(err)
		default:
			if err := show(report); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
	}
}
