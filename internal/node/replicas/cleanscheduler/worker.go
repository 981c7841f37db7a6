package cleanscheduler

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/compression"
)

// cleanWorker compacts the logs of its queue, one at a time, with its own key map.
type cleanWorker struct {
	cleaner *Cleaner
	options log.CleanOptions
	queue   *loop.Queue[Replica]
}

func newCleanWorker(c *Cleaner, mapBytes int64) *cleanWorker {
	w := &cleanWorker{cleaner: c, options: log.CleanOptions{
		Map: log.NewOffsetMap(mapBytes), MinFreeBytes: c.env.Dir.MinFreeBytes(), Writing: c.env.Dir.Rewriting(),
	}}
	w.queue = loop.NewQueue(1, w.clean)
	return w
}

// start must precede the first use of the queue. Runs end with ctx.
func (w *cleanWorker) start(ctx context.Context) {
	w.options.Pace = func(bytes int) error { return w.cleaner.pacer.wait(ctx, bytes) }
	w.options.Job = w.cleaner.env.Decompression.BackgroundJob(ctx)
}

// clean gives a replica its turn.
func (w *cleanWorker) clean(r Replica) {
	began := time.Now()
	var s log.CleanStats
	w.options.VolumeFull = w.cleaner.env.Dir.Full() != nil
	stats, done, err := r.Compact(w.options)
	if stats != nil {
		s = *stats
		w.cleaner.metrics.ran(s, done, err, time.Since(began))
	}
	logger := w.cleaner.env.Logger.With("topic", r.Topic(), "index", r.ID().Index)
	switch {
	case errors.Is(err, log.ErrCleanStopped), errors.Is(err, compression.ErrBusy), errors.Is(err, log.ErrClosed):
		err = nil
	case errors.Is(err, log.ErrOffsetMapFull) && w == w.cleaner.short: // the other worker takes over
	case err != nil:
		logger.Error("log compaction failed; the log will grow until a retry succeeds", "error", err)
	case done:
		logger.Info("log compacted",
			"from", s.From, "to", s.To, "records", s.Records, "removed", s.Removed, "keyless", s.Keyless,
			"segments", fmt.Sprintf("%d to %d", s.SegmentsBefore, s.SegmentsAfter),
			"bytes", fmt.Sprintf("%d to %d", s.BytesBefore, s.BytesAfter),
			"written", s.BytesWritten, "heldTombstones", s.HeldTombstones, "undecodableBatches", s.Undecodable,
			"mapFull", s.MapFull, "took", time.Since(began).Round(time.Millisecond))
	}
	w.cleaner.ran(r, w, s, done, err)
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
