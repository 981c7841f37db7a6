package replicas

import (
	"context"
	"errors"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// reclaim seals and splits the segments of a replica on a full broker, so that retention, eviction and compaction can
// remove a part of them. It splits off one piece, and reports whether it did.
func reclaim(ctx context.Context, r *Replica, values topicconfig.Values) bool {
	dir := r.env.Dir
	plan := log.Reclaim{Retention: log.Limits{Ms: -1, Bytes: -1}, ReserveBytes: dir.MinFreeBytes()}
	if values.Delete {
		plan.Retention = log.Limits{Ms: values.RetentionMs, Bytes: values.RetentionBytes}
	}
	options := log.CleanOptions{VolumeFull: true, Writing: dir.Rewriting(), Pace: func(int) error { return ctx.Err() }}
	var err error
	withPlan := func(do func(*log.Log)) {
		r.do(func(_ ident.Instant, p *exec.Partition) {
			plan.NowMs, plan.HighWatermark, plan.Uploaded = r.env.Clock.PassedMillis(), p.Core().HighWatermark(), p.Core().Uploaded()
			do(p.Log())
		})
	}
	withPlan(func(l *log.Log) { err = plan.Seal(l) })
	var split *log.Split
	if err == nil {
		r.services.flusher.flushSealed(r)
		withPlan(func(l *log.Log) { split, err = plan.BeginSplit(l, options) })
	}
	done := false
	if split != nil {
		runErr := split.Run()
		r.doEvenIfClosed(func(ident.Instant, *exec.Partition) { done, err = split.End(runErr) })
	}
	// The directory goes offline by itself after an I/O error. Without room, the next round tries again.
	if err != nil && ctx.Err() == nil && dir.Offline() == nil && !errors.Is(err, log.ErrNoRoom) && !errors.Is(err, log.ErrClosed) {
		r.suspect(err)
		r.env.Logger.Error("failed to split a segment; its space is freed only with all its records",
			"topic", r.topic, "index", r.id.Index, "error", err)
	}
	return done
}
