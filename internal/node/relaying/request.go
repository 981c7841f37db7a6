package relaying

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/relay"
)

var errTimeout = fmt.Errorf("the store took longer than %v", relay.Timeout)

// direction is the health of either uploads or downloads.
type direction struct {
	operation string

	mu        sync.Mutex
	breaker   relay.Breaker
	lastError error
	// abandoned counts the requests that have not returned after their timeout, as on a hanging file system. Each holds a thread,
	// so none is added meanwhile.
	abandoned int
}

func (d *direction) allows(now ident.Instant) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.abandoned == 0 && d.breaker.Allows(now)
}

func (d *direction) persistentError(now ident.Instant) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.breaker.Persistent(now) || d.abandoned > 0 && d.breaker.Allows(now) {
		return d.lastError
	}
	return nil
}

func (d *direction) countAbandoned(change int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.abandoned += change
}

// request is an upload or a download, which ends after relay.Timeout. Invariant BoundedWait.
type request struct {
	service   *Service
	direction *direction
	began     ident.Instant
	ctx       context.Context
	cancel    context.CancelFunc
}

// newRequest starts the timeout. The caller calls cancel.
func (s *Service) newRequest(d *direction) request {
	s.used.Store(true)
	ctx, cancel := context.WithTimeoutCause(s.ctx, relay.Timeout, errTimeout)
	return request{s, d, s.o.Clock.Now(), ctx, cancel}
}

// run calls transfer and records the outcome. After a timeout, transfer may still be running.
func (r request) run(transfer func(context.Context) error) (err error) {
	var result error
	done := make(chan struct{})
	go func() {
		defer close(done)
		result = transfer(r.ctx)
	}()
	select {
	case <-done:
		err = result
	case <-r.ctx.Done():
		err = r.ctx.Err()
		r.direction.countAbandoned(1)
		go func() {
			<-done
			r.direction.countAbandoned(-1)
		}()
	}
	if err != nil {
		return r.failed(cmp.Or(context.Cause(r.ctx), err))
	}
	s := r.service
	s.metrics.seconds.WithLabelValues(r.direction.operation).Observe(s.o.Clock.Now().Sub(r.began).Seconds())
	return nil
}

// failed records an error, and returns it.
func (r request) failed(err error) error {
	s, d := r.service, r.direction
	if s.ctx.Err() != nil {
		return err
	}
	s.metrics.failures.WithLabelValues(d.operation).Inc()
	d.mu.Lock()
	first := d.breaker.Allows(r.began)
	d.breaker.Failed(r.began, s.o.Clock.Now())
	d.lastError = err
	d.mu.Unlock()
	if first {
		s.o.Logger.Warn("the relay failed; replicating directly for a while", "operation", d.operation, "error", err)
	}
	return err
}
