package tiering

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

// stallTimeout ends a request that makes no progress. A limit on its duration would have to allow for the largest object on the
// slowest link.
const stallTimeout = 20 * time.Second

var errStalled = fmt.Errorf("the store has not responded for %s", stallTimeout)

// Supervise returns a store whose requests are counted, and fail if they stall.
func Supervise(store objstore.Store, metrics *Metrics) objstore.Store {
	return supervised{store, metrics}
}

type supervised struct {
	store   objstore.Store
	metrics *Metrics
}

// request is one operation in progress.
type request struct {
	ctx       context.Context
	cancel    context.CancelCauseFunc
	timer     *time.Timer
	operation string
	metrics   *Metrics
}

func (s supervised) begin(ctx context.Context, operation string) *request {
	ctx, cancel := context.WithCancelCause(ctx)
	return &request{ctx, cancel, time.AfterFunc(stallTimeout, func() { cancel(errStalled) }), operation, s.metrics}
}

func (r *request) progress() { r.timer.Reset(stallTimeout) }

func (r *request) explain(err error) error {
	if err != nil && errors.Is(context.Cause(r.ctx), errStalled) {
		return errStalled
	}
	return err
}

func (r *request) end(err error) error {
	err = r.explain(err)
	r.timer.Stop()
	r.cancel(nil)
	result := "success"
	if err != nil && !errors.Is(err, objstore.ErrNotFound) && !errors.Is(err, objstore.ErrExists) {
		result = "error"
	}
	r.metrics.requests.WithLabelValues(r.operation, result).Inc()
	return err
}

type upload struct {
	io.ReaderAt
	*request
}

func (u upload) ReadAt(data []byte, position int64) (int, error) {
	defer u.progress()
	return u.ReaderAt.ReadAt(data, position)
}

func (s supervised) Put(ctx context.Context, key string, body io.ReaderAt, size int64) error {
	r := s.begin(ctx, "put")
	err := r.end(s.store.Put(r.ctx, key, upload{body, r}, size))
	if err == nil {
		s.metrics.uploaded.Add(float64(size))
	}
	return err
}

func (s supervised) Create(ctx context.Context, key string, data []byte) error {
	r := s.begin(ctx, "put")
	r.timer.Reset(stallTimeout + time.Duration(len(data)>>20)*time.Second) // Its progress is invisible.
	return r.end(s.store.Create(r.ctx, key, data))
}

type download struct {
	*request
	body io.ReadCloser
	err  error
}

func (d *download) Read(data []byte) (int, error) {
	n, err := d.body.Read(data)
	d.progress()
	d.metrics.downloaded.Add(float64(n))
	if err != nil && err != io.EOF {
		d.err = d.explain(err)
		return n, d.err
	}
	return n, err
}

func (d *download) Close() error {
	err := d.body.Close()
	_ = d.end(d.err) // Read has returned it.
	return err
}

func (s supervised) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	r := s.begin(ctx, "get")
	body, err := s.store.Get(r.ctx, key, offset, length)
	if err != nil {
		return nil, r.end(err)
	}
	return &download{request: r, body: body}, nil
}

func (s supervised) List(ctx context.Context, prefix string, visit func(objstore.Object) bool) error {
	r := s.begin(ctx, "list")
	return r.end(s.store.List(r.ctx, prefix, func(o objstore.Object) bool { r.progress(); return visit(o) }))
}

func (s supervised) Dirs(ctx context.Context, prefix string) ([]string, error) {
	r := s.begin(ctx, "list")
	dirs, err := s.store.Dirs(r.ctx, prefix)
	return dirs, r.end(err)
}

func (s supervised) Delete(ctx context.Context, key string) error {
	r := s.begin(ctx, "delete")
	return r.end(s.store.Delete(r.ctx, key))
}
