package cloud

import (
	"context"
	"time"
)

const (
	// renewalMargin is short, because GKE's metadata server returns the same token until a few minutes before its expiry.
	renewalMargin = 3 * time.Minute
	// renewalInterval spaces the attempts within that margin.
	renewalInterval = 10 * time.Second
)

// tokenCache renews temporary credentials before they expire, with 1 request at a time.
type tokenCache[T any] struct {
	fetch func(context.Context) (token T, expiry time.Time, err error)
	// lock is a channel so that a waiting request can be cancelled.
	lock            chan struct{}
	token           T
	expiry, fetched time.Time
}

func newTokenCache[T any](fetch func(context.Context) (T, time.Time, error)) *tokenCache[T] {
	return &tokenCache[T]{fetch: fetch, lock: make(chan struct{}, 1)}
}

func (c *tokenCache[T]) get(ctx context.Context) (none T, err error) {
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return none, ctx.Err()
	}
	if left := time.Until(c.expiry); left > renewalMargin || left > 0 && time.Since(c.fetched) < renewalInterval {
		return c.token, nil
	}
	ctx, cancel := forToken(ctx)
	defer cancel()
	token, expiry, err := c.fetch(ctx)
	c.fetched = time.Now()
	if err == nil {
		c.token, c.expiry = token, expiry
	} else if !c.fetched.Before(c.expiry) {
		return none, tokenFailure(err)
	}
	return c.token, nil
}
