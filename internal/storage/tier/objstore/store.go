// Package objstore is the part of an object store that tiered storage needs, and that S3, GCS and Azure all provide.
package objstore

import (
	"context"
	"errors"
	"io"
	"time"
)

var (
	// ErrNotFound means that the object does not exist. A missing bucket is a different error, because callers take this
	// one for a fact about the bucket's content.
	ErrNotFound = errors.New("object not found")
	// ErrExists is the result of Create for a key that is taken.
	ErrExists = errors.New("object already exists")
	// ErrCreateUnsupported is the result of Create in a store that rejects conditional writes.
	ErrCreateUnsupported = errors.New("the store does not support create-if-absent")
	// ErrDenied means that the store rejected the credentials, or that they lack a permission.
	ErrDenied = errors.New("access denied")
)

// Store holds objects under slash-separated keys. Reads and listings reflect all completed writes. A write that
// returns an error may still take effect, even later. All methods are safe for concurrent use.
type Store interface {
	// Put stores the first size bytes of body, atomically. It may read them more than once, and buffers at most a few MiB.
	Put(ctx context.Context, key string, body io.ReaderAt, size int64) error
	// Create stores data unless the key exists. Of concurrent calls for one key, at most 1 succeeds. A call that the
	// implementation has retried can return ErrExists for its own object.
	Create(ctx context.Context, key string, data []byte) error
	// Get returns up to length bytes from an offset, or the rest of the object if length is negative. An offset at or
	// past the end gives no bytes and no error.
	Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error)
	// List calls visit for each object whose key has the prefix, in ascending order of keys, until it returns false.
	// Some S3-compatible stores compare segment by segment, so that "a/b" precedes "a-b".
	List(ctx context.Context, prefix string, visit func(Object) bool) error
	// Dirs returns the distinct names that follow a prefix, which is empty or ends with a slash, and precede another slash.
	// They are sorted. Some S3-compatible stores include names that no longer have an object.
	Dirs(ctx context.Context, prefix string) ([]string, error)
	// Delete removes an object. A missing one is no error.
	Delete(ctx context.Context, key string) error
}

// Object is an entry of a listing.
type Object struct {
	Key  string
	Size int64
	// Modified is by the store's clock.
	Modified time.Time
}

// Keys returns those with a prefix, in the order of List.
func Keys(ctx context.Context, store Store, prefix string) (keys []string, err error) {
	err = store.List(ctx, prefix, func(o Object) bool { keys = append(keys, o.Key); return true })
	return keys, err
}

// Read returns an object, or its first limit bytes.
func Read(ctx context.Context, store Store, key string, limit int64) ([]byte, error) {
	body, err := store.Get(ctx, key, 0, -1)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(io.LimitReader(body, limit))
}
