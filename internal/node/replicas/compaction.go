package replicas

import (
	"context"
	"math"
	"time"

	"github.com/highwater-io/highwater/internal/node/replicas/cleanscheduler"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
)

// compactedReplica is a Replica as a cleanscheduler.Replica.
type compactedReplica struct{ *Replica }

func (h *hostedReplicas) eachForCleaner(f func(cleanscheduler.Replica)) {
	h.each(func(r *Replica) { f(compactedReplica{r}) })
}

func (r compactedReplica) Dir() string { return r.dir }

func (r compactedReplica) FlushSealed() { r.services.flusher.flushSealed(r.Replica) }

// Prepare makes as much of a log cleanable as its settings allow: it seals what max.compaction.lag.ms requires, flushes
// the sealed segments, and reads the timestamps for min.compaction.lag.ms. It returns false for a log that is not
// compacted.
func (r compactedReplica) Prepare(ctx context.Context) bool {
	nowMs := r.env.Clock.PassedMillis()
	r.mu.Lock()
	settings, dirtyFrom := r.partition.Log().Settings().Compaction, r.partition.Log().CleanOffset()
	r.mu.Unlock()
	if !settings.Enabled {
		return false
	}
	r.do(func(now ident.Instant, p *exec.Partition) {
		_ = p.Compactor().RollForCompaction(now, nowMs) // an error takes the directory offline
	})
	r.FlushSealed()
	if settings.MinLagMs > 0 {
		r.verifyTimestamps(ctx, dirtyFrom, nowMs-settings.MinLagMs)
	}
	return true
}

func (r compactedReplica) Observe() (cleanscheduler.Observation, error) {
	o := cleanscheduler.Observation{Holder: ident.NoNode}
	var err error
	r.do(func(now ident.Instant, p *exec.Partition) {
		l := p.Log()
		o.CleanState, _, err = p.Compactor().Dirtiness(now, r.env.Clock.PassedMillis())
		o.Start = l.StartOffset()
		o.DirtyFrom = max(l.CleanOffset(), l.StartOffset())
		minLagMs := min(l.Settings().Compaction.MinLagMs, int64(math.MaxInt64/time.Millisecond))
		o.MinLag = time.Duration(minLagMs) * time.Millisecond
		o.Hold, o.Holder = p.Compactor().TombstoneHold(now)
	})
	o.ShortOfSpace = o.DirtyBytes > 0 && o.DirtyBytes > r.env.Dir.SpareBytes()
	o.VolumeFull = r.env.Dir.Full() != nil
	return o, err
}

// Compact drives one run. The replica is locked only to begin it and to swap in each segment.
func (r compactedReplica) Compact(options log.CleanOptions) (stats *log.CleanStats, done bool, err error) {
	var run *log.Clean
	r.do(func(now ident.Instant, p *exec.Partition) {
		wall := r.env.Clock.Time()
		options.UncertainMs = wall.UncertainMs
		run, err = p.Compactor().BeginClean(now, wall.PassedMs(), options)
	})
	if run == nil {
		return nil, false, err
	}
	for more := true; more && err == nil; {
		more, err = run.Step()
		if more {
			r.doEvenIfClosed(func(now ident.Instant, p *exec.Partition) { err = p.Compactor().CommitClean(now, run) })
			r.runMaintenance() // frees the replaced segments before the next step needs room
		}
	}
	r.doEvenIfClosed(func(now ident.Instant, p *exec.Partition) { done, err = p.Compactor().EndClean(now, run, err) })
	return &run.Stats, done, err
}
