package cloud

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

// Retries only hide a closed connection or a sporadic error. Callers handle an outage.
const (
	attempts     = 3
	firstBackoff = 50 * time.Millisecond
)

// bucket is a provider's API. A method does not retry, and gives its error the kind ErrNotFound or ErrExists if that applies.
type bucket interface {
	put(ctx context.Context, key string, u *upload) error
	// get returns the body and the Content-Range header of a response.
	get(ctx context.Context, key string, r byteRange) (io.ReadCloser, string, error)
	// list returns the page at a token, or the first page if that is empty.
	list(ctx context.Context, prefix, delimiter, token string) (page, error)
	remove(ctx context.Context, key string) error
	// removeAndFind deletes an object, and returns the features of the store that keep it nevertheless.
	removeAndFind(ctx context.Context, key string) (keptBy []string, err error)
}

// store implements objstore.Store on a bucket.
type store struct{ connector }

func (s *store) retry(ctx context.Context, action, key string, request func(bucket) error) error {
	for attempt := 1; ; attempt++ {
		b, err := s.current()
		if err == nil {
			err = request(b)
		}
		if err == nil {
			return nil
		}
		f := describeIn(ctx, err)
		if f.transient && attempt < attempts {
			backoff := firstBackoff << (attempt - 1)
			select {
			case <-time.After(backoff + rand.N(backoff)):
				continue
			case <-ctx.Done():
				f = describeIn(ctx, err)
			}
		}
		return fmt.Errorf("%s %.200q: %w", action, key, f)
	}
}

func (s *store) Put(ctx context.Context, key string, body io.ReaderAt, size int64) error {
	return s.write(ctx, key, &upload{source: body, size: size})
}

func (s *store) Create(ctx context.Context, key string, data []byte) error {
	return s.write(ctx, key, &upload{source: bytes.NewReader(data), size: int64(len(data)), ifAbsent: true})
}

func (s *store) write(ctx context.Context, key string, u *upload) error {
	if err := objstore.CheckKey(key); err != nil {
		return err
	}
	defer u.release()
	if err := u.digest(ctx); err != nil {
		return fmt.Errorf("reading the content for %.200q: %w", key, err)
	}
	return s.retry(ctx, "writing", key, func(b bucket) error { return b.put(ctx, key, u) })
}

func (s *store) Delete(ctx context.Context, key string) error {
	if err := objstore.CheckKey(key); err != nil {
		return err
	}
	err := s.retry(ctx, "deleting", key, func(b bucket) error { return b.remove(ctx, key) })
	if errors.Is(err, objstore.ErrNotFound) {
		return nil
	}
	return err
}
