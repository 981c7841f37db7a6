package replicas

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
	"github.com/highwater-io/highwater/pkg/node/exec"
)

// cleanWorker compacts the logs of its queue, one at a time, with its own key map.
type cleanWorker struct {
	cleaner *cleaner
	options log.CleanOptions
	queue   *replicaQueue
}

func newCleanWorker(c *cleaner, mapBytes int64) *cleanWorker {
	w := &cleanWorker{cleaner: c, options: log.CleanOptions{Map: log.NewOffsetMap(mapBytes), MinFreeBytes: c.manager.dir.MinFreeBytes(), Writing: &c.writing}}
	w.queue = newReplicaQueue(1, w.clean)
	return w
}

// start must precede the first use of the queue. Runs end with ctx.
func (w *cleanWorker) start(ctx context.Context) {
	w.options.Pace = func(bytes int) error { return w.cleaner.pacer.wait(ctx, bytes) }
	w.options.Job = w.cleaner.manager.decompression.BackgroundJob(ctx)
}

// clean gives a replica its turn.
func (w *cleanWorker) clean(r *Replica) {
	began := time.Now()
	s, done, err := w.compact(r)
	logger := w.cleaner.manager.logger.With("topic", r.topic, "index", r.id.Index)
	switch {
	case errors.Is(err, log.ErrCleanStopped), errors.Is(err, compression.ErrBusy), errors.Is(err, log.ErrClosed):
		err = nil
	case errors.Is(err, log.ErrOffsetMapFull) && w == w.cleaner.short: // the other worker takes over
	case err != nil:
		logger.Error("log compaction failed; the log will grow until a retry succeeds", "error", err)
	case done:
		logger.Info("log compacted", "from", s.From, "to", s.To, "records", s.Records, "removed", s.Removed, "keyless", s.Keyless,
			"segments", fmt.Sprintf("%d to %d", s.SegmentsBefore, s.SegmentsAfter), "bytes", fmt.Sprintf("%d to %d", s.BytesBefore, s.BytesAfter),
			"written", s.BytesWritten, "heldTombstones", s.HeldTombstones, "undecodableBatches", s.Undecodable, "mapFull", s.MapFull,
			"took", time.Since(began).Round(time.Millisecond))
	}
	w.cleaner.ran(r, w, s, done, err)
}

// compact drives one run. The replica is locked only to begin it and to swap in each segment.
func (w *cleanWorker) compact(r *Replica) (stats log.CleanStats, done bool, err error) {
	began := time.Now()
	var run *log.Clean
	r.do(func(now ident.Instant, p *exec.Partition) {
		run, err = p.BeginClean(now, r.manager.clock.WallMillis(), w.options)
	})
	if run == nil {
		return stats, false, err
	}
	for more := true; more && err == nil; {
		if more, err = run.Step(); more {
			r.doEvenIfClosed(func(now ident.Instant, p *exec.Partition) { err = p.CommitClean(now, run) })
			r.runChores() // frees the replaced segments before the next step needs room
		}
	}
	r.doEvenIfClosed(func(now ident.Instant, p *exec.Partition) { done, err = p.EndClean(now, run, err) })
	w.cleaner.metrics.ran(run.Stats, done, err, time.Since(began))
	return run.Stats, done, err
}

// pacer limits the bytes that compaction reads and writes per second. It is safe for concurrent use.
type pacer struct {
	rate func() float64 // 0 is no limit

	mu   sync.Mutex
	free time.Time // when the bytes so far are paid for
}

// wait returns when the bytes are within the rate, or log.ErrCleanStopped when ctx has ended.
func (p *pacer) wait(ctx context.Context, bytes int) error {
	if rate := p.rate(); rate > 0 {
		p.mu.Lock()
		now := time.Now()
		if p.free.Before(now) {
			p.free = now
		}
		p.free = p.free.Add(time.Duration(float64(bytes) / rate * float64(time.Second)))
		timer := time.NewTimer(p.free.Sub(now))
		p.mu.Unlock()
		defer timer.Stop()
		select {
		case <-ctx.Done():
		case <-timer.C:
		}
	}
	if ctx.Err() != nil {
		return log.ErrCleanStopped
	}
	return nil
}
