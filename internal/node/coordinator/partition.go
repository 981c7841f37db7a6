package coordinator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	loadChunkBytes = 256 << 10
	// The pause before a read or write is repeated doubles from minBackoff to maxBackoff.
	minBackoff, maxBackoff = 5 * time.Millisecond, 500 * time.Millisecond
	// reloadBackoff is the pause after a failure that discards the state.
	reloadBackoff = 5 * time.Second
)

// partition is one term of leadership. Its goroutine loads the machine and then performs its writes. Requests and the
// timer call the machine on their own goroutines, so a slow write delays only the responses that depend on it.
type partition[M machine] struct {
	runtime *runtime[M]
	logger  *slog.Logger
	topic   *metadata.Topic
	index   int32
	epoch   atomic.Int32
	ctx     context.Context
	resign  context.CancelFunc
	wake    chan struct{} // wakes the goroutine

	mu       sync.Mutex
	machine  M
	active   bool
	timer    *time.Timer
	deadline ident.Instant // of the timer
}

func (r *runtime[M]) elect(topic *metadata.Topic, index int32, epoch ident.Epoch) *partition[M] {
	p := &partition[M]{
		runtime: r, logger: r.logger.With("topic", r.topic, "index", index), topic: topic, index: index,
		wake: make(chan struct{}, 1),
	}
	p.epoch.Store(int32(epoch))
	p.ctx, p.resign = context.WithCancel(context.Background())
	r.workers.Go(p.run)
	return p
}

func (p *partition[M]) leaderEpoch() ident.Epoch { return ident.Epoch(p.epoch.Load()) }

func (p *partition[M]) run() {
	for {
		err := p.serve(p.runtime.newMachine(p))
		if p.ctx.Err() != nil {
			return
		}
		p.logger.Error("the coordinator failed and will load its partition again", "error", err)
		if !p.sleep(reloadBackoff) {
			return
		}
	}
}

// serve runs one machine until leadership ends or its state can no longer be trusted.
func (p *partition[M]) serve(m M) error {
	defer p.deactivate(m)
	started := time.Now()
	if err := p.load(m); err != nil {
		return fmt.Errorf("load: %w", err)
	}
	p.runtime.loaded(time.Since(started))
	p.mu.Lock()
	m.Start(p.runtime.now(), p.runtime.view.Load())
	p.machine, p.active, p.deadline = m, true, ident.Never
	p.mu.Unlock()
	for {
		var records []byte
		_ = p.do(func(m M, now group.Time) { records = m.NextWrite(now) })
		if records == nil {
			if !loop.Wait(p.ctx, p.wake) {
				return p.ctx.Err()
			}
			continue
		}
		if err := p.replicate(records); err != nil {
			return fmt.Errorf("write: %w", err)
		}
		_ = p.do(func(m M, _ group.Time) { m.Committed() })
	}
}

func (p *partition[M]) deactivate(m M) {
	p.mu.Lock()
	var none M
	p.machine, p.active = none, false
	if p.timer != nil {
		p.timer.Stop()
	}
	p.mu.Unlock()
	m.Close()
	for _, reply := range m.TakeReplies() {
		reply()
	}
}

// errUncommitted makes retry wait for the high watermark.
var errUncommitted = fmt.Errorf("the end of the log is not committed yet: %w", kerr.OffsetNotAvailable)

// load reads the log to its end rather than to the high watermark: a previous leader may have acknowledged the records in
// between, and they will be committed in any case.
func (p *partition[M]) load(m M) error {
	var buffer []byte
	for next, done := ident.Offset(0), false; !done; {
		err := p.retry(func(log Log, epoch ident.Epoch) error {
			start, committed, end, err := log.Bounds(epoch)
			if err != nil {
				return err
			}
			from := max(next, start)
			if buffer, next, err = log.Read(buffer[:0], epoch, from, loadChunkBytes); err != nil || next > from {
				return err
			}
			if done = committed == end; !done {
				return errUncommitted
			}
			return nil
		})
		if err != nil {
			return err
		}
		if err := m.Load(buffer); err != nil {
			return err
		}
	}
	return nil
}

// replicate appends batches once, and waits until they are committed. After a timeout they remain in the log.
func (p *partition[M]) replicate(batches []byte) error {
	appended := false
	return p.retry(func(log Log, epoch ident.Epoch) error {
		if !appended {
			offset, err := log.Write(p.ctx, epoch, batches, journal.CommitTimeout)
			appended = offset != ident.UnknownOffset
			return err
		}
		_, committed, end, err := log.Bounds(epoch)
		if err == nil && committed < end {
			return errUncommitted
		}
		return err
	})
}

// retry repeats an operation on the local replica until it succeeds, fails permanently, or leadership ends. The replica
// may apply a metadata change later than the runtime, and the partition may be below min ISR for any length of time.
func (p *partition[M]) retry(operation func(Log, ident.Epoch) error) error {
	started, warned := time.Now(), false
	for backoff := minBackoff; p.ctx.Err() == nil; backoff = min(2*backoff, maxBackoff) {
		log, err := p.runtime.log(p.topic, p.index)
		if err == nil {
			err = operation(log, p.leaderEpoch())
		}
		if !kerr.IsRetriable(err) && !errors.Is(err, kerr.FencedLeaderEpoch) {
			return err
		}
		if !warned && time.Since(started) >= journal.CommitTimeout {
			warned = true
			p.logger.Warn("the coordinator is waiting for its partition; check the partition's in-sync replicas", "error", err)
		}
		p.sleep(backoff)
	}
	return p.ctx.Err()
}

// sleep returns false if leadership ends first.
func (p *partition[M]) sleep(d time.Duration) bool {
	select {
	case <-p.ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// do calls f with the machine locked, and then sends the responses that have become due.
func (p *partition[M]) do(f func(M, group.Time)) *kerr.Error {
	replies, code := p.locked(f)
	for _, reply := range replies {
		reply()
	}
	return code
}

func (p *partition[M]) locked(f func(M, group.Time)) ([]func(), *kerr.Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.ctx.Err() != nil:
		return nil, kerr.NotCoordinator
	case !p.active:
		return nil, kerr.CoordinatorLoadInProgress
	}
	now := p.runtime.now()
	p.machine.MetadataChanged(now, p.runtime.view.Load()) // a request sees every topic that the broker has reported
	f(p.machine, now)
	p.follow()
	return p.machine.TakeReplies(), nil
}

// follow acts on what a call to the machine has changed. The mutex is held.
func (p *partition[M]) follow() {
	if p.machine.HasWrites() {
		loop.Wake(p.wake)
	}
	next := p.machine.NextDeadline()
	if next >= p.deadline {
		return // a timer that fires early sets itself again
	}
	if p.deadline = next; p.timer == nil {
		p.timer = time.AfterFunc(p.runtime.clock.Until(next), p.tick)
	} else {
		p.timer.Reset(p.runtime.clock.Until(next))
	}
}

func (p *partition[M]) tick() {
	_ = p.do(func(m M, now group.Time) {
		p.deadline = ident.Never
		m.Tick(now)
	})
}
