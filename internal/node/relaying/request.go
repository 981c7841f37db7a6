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
	governor  relay.Governor
	lastError error
	// abandoned counts the requests that have not returned after their timeout, as on a hanging file system. Each holds a thread,
	// so none is added meanwhile.
	abandoned int
}

func (d *direction) allows(now ident.Instant) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.abandoned == 0 && d.governor.Allows(now)
}

func (d *direction) suspended() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.governor.Suspended() != ""
}

// problem returns why the direction is unused for more than a brief pause, or "".
func (d *direction) problem(now ident.Instant) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch cause := d.governor.Suspended(); {
	case cause == relay.Slow:
		return fmt.Sprintf("the store is slow: it delayed acks=all by more than %v on average", relay.MaxDelay)
	case cause == relay.Failing, d.abandoned > 0 && d.governor.Allows(now):
		return fmt.Sprintf("%ss fail: %v", d.operation, d.lastError)
	}
	return ""
}

// govern calls record with the direction's mutex held, and reports the beginning or end of a suspension.
func (s *Service) govern(d *direction, record func(*relay.Governor)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.governor.Suspended()
	record(&d.governor)
	switch cause := d.governor.Suspended(); cause {
	case before:
	case "":
		s.metrics.suspended.WithLabelValues(d.operation, string(before)).Set(0)
		s.o.Logger.Info("resumed the relay", "operation", d.operation)
	default:
		s.metrics.suspended.WithLabelValues(d.operation, string(cause)).Set(1)
		s.o.Logger.Warn("suspended the relay; replicating directly until the store recovers", "operation", d.operation, "cause", cause)
	}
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
func (s *Service) newRequest(d *direction, bytes int64) request {
	s.lastBytes.Store(bytes)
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
	s.govern(d, func(g *relay.Governor) {
		if g.Allows(r.began) {
			s.o.Logger.Warn("the relay failed; replicating directly for a while", "operation", d.operation, "error", err)
		}
		g.Failed(r.began, s.o.Clock.Now())
		d.lastError = err
	})
	return err
}
