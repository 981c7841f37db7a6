package replicas

import (
	"context"
	"errors"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// RetentionInterval is log.retention.check.interval.ms.
const RetentionInterval = 30 * time.Second

// fullRetentionInterval replaces RetentionInterval while the data directory is full.
const fullRetentionInterval = time.Second

// retentionLoop applies retention periodically and detects an expanded volume. It works in rounds, so that a log with
// many timestamps to verify does not hold up the others.
func (m *maintenance) retentionLoop(ctx context.Context) {
	ticker, filled := time.NewTicker(RetentionInterval), m.env.Dir.Filled()
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-filled:
			filled = nil
			ticker.Reset(fullRetentionInterval)
		case <-ticker.C:
		}
		for again := true; again && ctx.Err() == nil; {
			again = false
			m.topics.measureVolume()
			m.hosted.each(func(r *Replica) { again = m.retain(ctx, r) || again })
		}
	}
}

// retain applies time and size retention. It reports whether work remains.
func (m *maintenance) retain(ctx context.Context, r *Replica) (unfinished bool) {
	values := m.topics.values(m.env.Image(), r.topic)
	ms := values.RetentionMs
	if values.RemoteStorage {
		ms = values.LocalRetentionMs
	}
	if values.Delete && ms >= 0 {
		unfinished = r.verifyTimestamps(ctx, 0, m.env.Clock.PassedMillis()-ms)
	}
	m.applyRetention(r, true)
	if m.env.Dir.Full() != nil {
		unfinished = reclaim(ctx, r, values) || unfinished
	}
	return unfinished
}

// applyRetention deletes the segments below the high watermark that exceed the topic's limits. It also refits the
// segment size to the current volume size and replica count.
func (m *maintenance) applyRetention(r *Replica, byTime bool) {
	r.do(func(now ident.Instant, p *exec.Partition) {
		// The image is read under the replica's mutex so that these settings cannot overwrite newer ones.
		image := m.env.Image()
		values := m.topics.values(image, r.topic)
		// applyPartition logs invalid settings.
		_ = p.Log().SetSettings(r.quota.fit(m.topics.fittedLogSettings(m.topics.sources(image, r.topic), values), p.Log().Size()))
		if p.Tiers().Enabled() {
			p.Tiers().RollOversized(now)
			// Total retention comes first, or it would have to delete the same records from the bucket later.
			defer m.tiers.evict(now, p, log.Limits{Ms: values.LocalRetentionMs, Bytes: values.LocalRetentionBytes})
		}
		if !values.Delete || !byTime && values.RetentionBytes < 0 {
			return
		}
		limits := log.Limits{Ms: -1, Bytes: values.RetentionBytes}
		if byTime {
			limits.Ms = values.RetentionMs
		}
		full := m.env.Dir.Full() != nil || r.quota.rejects(p.Log().Size(), false)
		if full && p.StartOffset() == p.Log().EndOffset() {
			limits.Bytes = 0 // DeleteRecords leaves the active segment for the next append to roll, and there is none.
		}
		segments, bytes, err := p.Maintenance().DeleteOldSegments(now, m.env.Clock.PassedMillis(), limits)
		if err == nil && segments > 0 {
			m.env.Logger.Info("deleted segments past retention",
				"topic", r.topic, "index", r.id.Index, "segments", segments, "bytes", bytes,
				"logStart", p.StartOffset())
		}
	})
}

// verifyTimestamps runs log.VerifyTimestamps for a limited time, without the mutex, and reports whether work remains.
func (r *Replica) verifyTimestamps(ctx context.Context, from ident.Offset, cutoffMs int64) (unfinished bool) {
	if r.env.Dir.Offline() != nil {
		return false
	}
	switch err := r.partition.Log().VerifyTimestamps(from, cutoffMs, r.env.Decompression.BoundedJob(ctx)); {
	case errors.Is(err, compression.ErrBusy):
		return true
	case err != nil && !errors.Is(err, log.ErrClosed):
		r.suspect(err)
		r.env.Logger.Error("failed to read record timestamps; the segment is kept until they can be read",
			"topic", r.topic, "index", r.id.Index, "error", err)
	}
	return false
}
