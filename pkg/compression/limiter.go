package compression

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/membudget"
)

var (
	// ErrTooLarge reports a batch that exceeds a size or memory limit. A retry fails in the same way.
	ErrTooLarge = errors.New("batch is too large")
	// ErrBusy reports a Job that was cancelled or used up its time or output. A retry in another Job may succeed.
	ErrBusy = errors.New("record processing was aborted")
)

// IsLimit reports whether err is caused by a limit, and so implies nothing about the validity of the input.
func IsLimit(err error) bool { return errors.Is(err, ErrTooLarge) || errors.Is(err, ErrBusy) }

const (
	// ordinaryRatio is the compression ratio up to which the size of a request bounds the work that it causes.
	// Output beyond it is called excess.
	ordinaryRatio = 32
	// freeExcessBytes is the excess above which a Job needs a slot.
	freeExcessBytes = 4 << 20
	// maxExcessBytes and maxDuration end a bounded Job. They are checked between batches and while waiting.
	maxExcessBytes = 1 << 30
	maxDuration    = 15 * time.Second
)

// Limiter bounds the memory and CPU that a node spends on reading records. It is safe for concurrent use.
//
// A Job takes resources in one order, which rules out deadlock: its share's stored, the node's stored, its share's slots
// and codecs, the node's slots and codecs.
type Limiter struct {
	resources

	shares *membudget.Shares[resources]
}

// resources belong to the node or to a share.
type resources struct {
	stored *membudget.Pool // batches loaded from disk
	slots  chan struct{}   // Jobs with excess output take turns, one batch at a time
	codecs *membudget.Pool // windows, blocks and tables
}

func newResources(pool *membudget.Pool, slots int) resources {
	return resources{stored: membudget.NewPool(pool.Capacity() / 8), slots: make(chan struct{}, max(1, slots)), codecs: pool}
}

// NewLimiter returns a Limiter that charges codec memory to pool and decompresses at most slots highly compressed
// batches concurrently. Batches loaded from disk get an additional 1/8 of the pool's capacity.
func NewLimiter(pool *membudget.Pool, slots int) *Limiter {
	l := &Limiter{resources: newResources(pool, slots)}
	l.shares = membudget.NewShares(l.newShare)
	return l
}

// Job accounts for the batches that one goroutine reads in sequence. A nil Job has no limits except MaxBytes.
type Job struct {
	limiter  *Limiter
	ctx      context.Context
	deadline time.Time // zero if the Job is not bounded
	excess   int64
	// principal is empty if the Job is not limited to a share.
	principal string
}

// BoundedJob starts a Job with limited time and output, for a request or for work that can be resumed.
func (l *Limiter) BoundedJob(ctx context.Context) *Job {
	return &Job{limiter: l, ctx: ctx, deadline: time.Now().Add(maxDuration)}
}

// BackgroundJob starts a Job that runs until ctx ends.
func (l *Limiter) BackgroundJob(ctx context.Context) *Job { return &Job{limiter: l, ctx: ctx} }

// Err returns ErrBusy if the Job must not start another batch.
func (j *Job) Err() error {
	switch {
	case j == nil:
		return nil
	case j.ctx.Err() != nil:
		return fmt.Errorf("%w: %w", ErrBusy, j.ctx.Err())
	case j.deadline.IsZero():
		return nil
	case j.excess > maxExcessBytes:
		return fmt.Errorf("%w: the request decompresses to more than %d bytes; retry with fewer partitions", ErrBusy, maxExcessBytes)
	case time.Until(j.deadline) <= 0:
		return fmt.Errorf("%w after %s; retry the request", ErrBusy, maxDuration)
	}
	return nil
}

// WithBuffer calls use with n bytes to load a stored batch into. Batches that exceed the limit run one at a time.
func (j *Job) WithBuffer(n int, use func([]byte) error) error {
	if j != nil {
		var pools []*membudget.Pool
		if s := j.enterShare(); s != nil {
			defer j.leaveShare()
			pools = append(pools, s.stored)
		}
		for _, pool := range append(pools, j.limiter.stored) {
			charge := min(bufferBytes(int64(n)), pool.Largest())
			if err := j.acquire(pool, charge); err != nil {
				return err
			}
			defer pool.Release(charge)
		}
	}
	b := buffer.Get(n)
	defer b.Release()
	return use(b.B[:n])
}

// reservation is the resources of one open Reader.
type reservation struct {
	grant            // of the node's resources
	share *resources // may be nil
	own   grant      // of the share's
}

type grant struct {
	bytes int64
	slot  bool
}

// transcodingBytes is the limit on the output of a Transcoding, or on its encoder, if it also needs other bytes. It always
// leaves room for a batch of the default max.message.bytes.
func (j *Job) transcodingBytes(other int64) int64 {
	if j == nil {
		return math.MaxInt64
	}
	pool := j.limiter.codecs
	return min(pool.Capacity()/4, max(pool.Largest()-other, 2<<20))
}

// needsSlot reports whether the Job needs a slot to produce n more bytes.
func (j *Job) needsSlot(n int64) bool { return j != nil && j.excess+n > freeExcessBytes }

func (j *Job) count(input, output int) {
	if j != nil {
		j.excess += int64(output) - ordinaryRatio*int64(input)
	}
}

// reserve waits for the memory of a decoder and an optional encoder. Only the decoder counts toward the limit per
// batch, so that every batch that could be validated can also be compacted.
func (j *Job) reserve(decoder, encoder int64, slot bool) (reservation, error) {
	if j == nil {
		return reservation{}, nil
	}
	pool := j.limiter.codecs
	if limit := pool.Capacity() / 8 * 5; decoder > limit {
		return reservation{}, fmt.Errorf("%w: decompression needs %d bytes of memory and the limit is %d; "+
			"use smaller batches or a lower compression level, or raise the node's memory limit", ErrTooLarge, decoder, limit)
	}
	r, wanted := reservation{share: j.enterShare()}, grant{decoder + encoder, slot}
	var err error
	if r.share != nil {
		r.own, err = j.take(r.share, wanted)
	}
	if err == nil {
		r.grant, err = j.take(&j.limiter.resources, wanted)
	}
	if err != nil {
		j.release(r)
		return reservation{}, err
	}
	return r, nil
}

// take returns what it has acquired, also after an error.
func (j *Job) take(from *resources, wanted grant) (grant, error) {
	if wanted.slot {
		if err := j.takeSlot(from.slots); err != nil {
			return grant{}, err
		}
	}
	wanted.bytes = min(wanted.bytes, from.codecs.Largest())
	if err := j.acquire(from.codecs, wanted.bytes); err != nil {
		return grant{slot: wanted.slot}, err
	}
	return wanted, nil
}

func (j *Job) release(r reservation) {
	if j == nil {
		return
	}
	j.limiter.release(r.grant)
	if r.share != nil {
		r.share.release(r.own)
		j.leaveShare()
	}
}

func (r *resources) release(g grant) {
	r.codecs.Release(g.bytes)
	if g.slot {
		<-r.slots
	}
}

// shrink releases the slot of a reservation and, if that is possible without waiting, all but n of its bytes.
func (j *Job) shrink(r reservation, n int64) reservation {
	if j == nil {
		return r
	}
	r.grant = j.limiter.shrink(r.grant, n)
	if r.share != nil {
		r.own = r.share.shrink(r.own, n)
	}
	return r
}

func (r *resources) shrink(g grant, n int64) grant {
	if n < g.bytes && r.codecs.TryAcquire(n) {
		r.release(g)
		return grant{bytes: n}
	}
	r.release(grant{slot: g.slot})
	return grant{bytes: g.bytes}
}

func (j *Job) takeSlot(slots chan<- struct{}) error {
	return j.wait(func(ctx context.Context) error {
		select {
		case slots <- struct{}{}:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}

func (j *Job) acquire(pool *membudget.Pool, n int64) error {
	if pool.TryAcquire(n) {
		return nil
	}
	return j.wait(func(ctx context.Context) error { return pool.Acquire(ctx, n) })
}

// wait applies the deadline. Jobs that never wait, which is nearly all of them, do not pay for a timer.
func (j *Job) wait(block func(context.Context) error) error {
	ctx := j.ctx
	if !j.deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, j.deadline)
		defer cancel()
	}
	if err := block(ctx); err != nil {
		return fmt.Errorf("%w while waiting for other requests (%w); retry the request", ErrBusy, err)
	}
	return nil
}
