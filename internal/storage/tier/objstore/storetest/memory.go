package storetest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

// Op is a kind of request.
type Op string

// The kinds of request. Dirs is an OpList.
const (
	OpPut    Op = "put"
	OpCreate Op = "create"
	OpGet    Op = "get"
	OpList   Op = "list"
	OpDelete Op = "delete"
)

// Memory is a deterministic objstore.Store that starts no goroutines.
type Memory struct {
	// Intercept, if set, runs in place of each request and returns its result. For OpList, key is the prefix. Calling do
	// applies the request, even after it has returned or its context has ended. No lock is held, so the hook can use the
	// store. A read succeeds only if do has. Set the field while no other goroutine uses the store.
	Intercept func(op Op, key string, do func() error) error

	now      func() time.Time
	mu       sync.Mutex
	objects  map[string]object
	requests map[Op]int
}

// object's data is never modified, so readers share it.
type object struct {
	data     []byte
	modified time.Time
}

// NewMemory returns an empty store whose clock is now.
func NewMemory(now func() time.Time) *Memory {
	return &Memory{now: now, objects: map[string]object{}, requests: map[Op]int{}}
}

// Keys returns all keys in ascending order, without a request.
func (m *Memory) Keys() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.objects))
}

// WriteOnce is an Intercept that denies deletions and overwrites, as a bucket's retention policy does.
func (m *Memory) WriteOnce(op Op, key string, do func() error) error {
	if op == OpDelete || op == OpPut && slices.Contains(m.Keys(), key) {
		return objstore.ErrDenied
	}
	return do()
}

// Corrupt inverts 1 byte of an object. It panics if that byte does not exist.
func (m *Memory) Corrupt(key string, position int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	o := m.objects[key]
	if position < 0 || position >= int64(len(o.data)) {
		panic(fmt.Sprintf("storetest: %s has no byte at position %d", key, position))
	}
	o.data = bytes.Clone(o.data)
	o.data[position] ^= 0xff
	m.objects[key] = o
}

// Requests returns the number of requests of a kind so far, including those that Intercept failed.
func (m *Memory) Requests(op Op) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.requests[op]
}

// request runs apply under the lock, if and when Intercept decides to.
func (m *Memory) request(ctx context.Context, op Op, key string, apply func() error) error {
	check := objstore.CheckKey
	if op == OpList {
		check = objstore.CheckPrefix
	}
	if err := check(key); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	m.mu.Lock()
	m.requests[op]++
	m.mu.Unlock()
	applied := false
	do := func() error {
		m.mu.Lock()
		defer m.mu.Unlock()
		err := apply()
		applied = err == nil
		return err
	}
	if m.Intercept == nil {
		return do()
	}
	err := m.Intercept(op, key, do)
	if err == nil && (op == OpGet || op == OpList) && !applied {
		panic(fmt.Sprintf("storetest: Intercept reported success for %s %q, which has no result", op, key))
	}
	return err
}

// Put implements objstore.Store.
func (m *Memory) Put(ctx context.Context, key string, body io.ReaderAt, size int64) error {
	if size < 0 {
		return fmt.Errorf("writing %s: negative size %d", key, size)
	}
	data := make([]byte, size)
	if _, err := io.ReadFull(io.NewSectionReader(body, 0, size), data); err != nil {
		return fmt.Errorf("writing %s: %w", key, err)
	}
	return m.request(ctx, OpPut, key, func() error {
		m.objects[key] = object{data, m.now()}
		return nil
	})
}

// Create implements objstore.Store.
func (m *Memory) Create(ctx context.Context, key string, data []byte) error {
	data = bytes.Clone(data)
	return m.request(ctx, OpCreate, key, func() error {
		if _, taken := m.objects[key]; taken {
			return fmt.Errorf("writing %s: %w", key, objstore.ErrExists)
		}
		m.objects[key] = object{data, m.now()}
		return nil
	})
}

// Get implements objstore.Store.
func (m *Memory) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if offset < 0 {
		return nil, fmt.Errorf("reading %s: negative offset %d", key, offset)
	}
	var data []byte
	err := m.request(ctx, OpGet, key, func() error {
		o, ok := m.objects[key]
		if !ok {
			return fmt.Errorf("reading %s: %w", key, objstore.ErrNotFound)
		}
		data = o.data[min(offset, int64(len(o.data))):]
		if length >= 0 && length < int64(len(data)) {
			data = data[:length]
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

// List implements objstore.Store. It visits a snapshot, so visit can use the store.
func (m *Memory) List(ctx context.Context, prefix string, visit func(objstore.Object) bool) error {
	var found []objstore.Object
	err := m.request(ctx, OpList, prefix, func() error {
		found = nil
		for key, o := range m.objects {
			if strings.HasPrefix(key, prefix) {
				found = append(found, objstore.Object{Key: key, Size: int64(len(o.data)), Modified: o.modified})
			}
		}
		slices.SortFunc(found, func(a, b objstore.Object) int { return strings.Compare(a.Key, b.Key) })
		return nil
	})
	if err != nil {
		return err
	}
	for _, o := range found {
		if !visit(o) {
			break
		}
	}
	return nil
}

// Dirs implements objstore.Store.
func (m *Memory) Dirs(ctx context.Context, prefix string) ([]string, error) {
	if err := objstore.CheckDirPrefix(prefix); err != nil {
		return nil, err
	}
	var names []string
	err := m.List(ctx, prefix, func(o objstore.Object) bool {
		if name, _, ok := strings.Cut(o.Key[len(prefix):], "/"); ok {
			names = append(names, name)
		}
		return true
	})
	slices.Sort(names)
	return slices.Compact(names), err
}

// Delete implements objstore.Store.
func (m *Memory) Delete(ctx context.Context, key string) error {
	return m.request(ctx, OpDelete, key, func() error {
		delete(m.objects, key)
		return nil
	})
}
