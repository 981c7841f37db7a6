package relaying

import (
	"context"
	"io"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
)

// slowStore applies the delays of a rig. Unlike an Intercept, it ends a request with its context.
type slowStore struct {
	objstore.Store
	rig *rig
}

func (s slowStore) wait(ctx context.Context, op storetest.Op) error {
	var delay time.Duration
	s.rig.mu.Lock()
	if delays := s.rig.delays[op]; len(delays) > 0 {
		delay, s.rig.delays[op] = delays[0], delays[1:]
	}
	s.rig.mu.Unlock()
	select {
	case <-time.After(delay):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s slowStore) Put(ctx context.Context, key string, body io.ReaderAt, size int64) error {
	if err := s.wait(ctx, storetest.OpPut); err != nil {
		return err
	}
	return s.Store.Put(ctx, key, body, size)
}

func (s slowStore) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if err := s.wait(ctx, storetest.OpGet); err != nil {
		return nil, err
	}
	return s.Store.Get(ctx, key, offset, length)
}
