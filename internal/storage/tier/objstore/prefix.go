package objstore

import (
	"context"
	"io"
	"strings"
)

// WithPrefix returns the part of s below a directory. Slashes around prefix are optional, so "a" does not contain "ab/c".
func WithPrefix(s Store, prefix string) Store {
	prefix = strings.Trim(prefix, "/")
	if prefix == "" {
		return s
	}
	return prefixed{s, prefix + "/"}
}

// prefixed relies on the inner store to reject keys with a ".." segment.
type prefixed struct {
	inner  Store
	prefix string
}

func (p prefixed) Put(ctx context.Context, key string, body io.ReaderAt, size int64) error {
	return p.inner.Put(ctx, p.prefix+key, body, size)
}

func (p prefixed) Create(ctx context.Context, key string, data []byte) error {
	return p.inner.Create(ctx, p.prefix+key, data)
}

func (p prefixed) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	return p.inner.Get(ctx, p.prefix+key, offset, length)
}

func (p prefixed) List(ctx context.Context, prefix string, visit func(Object) bool) error {
	return p.inner.List(ctx, p.prefix+prefix, func(o Object) bool {
		o.Key = strings.TrimPrefix(o.Key, p.prefix)
		return visit(o)
	})
}

func (p prefixed) Dirs(ctx context.Context, prefix string) ([]string, error) {
	return p.inner.Dirs(ctx, p.prefix+prefix)
}

func (p prefixed) Delete(ctx context.Context, key string) error {
	return p.inner.Delete(ctx, p.prefix+key)
}
