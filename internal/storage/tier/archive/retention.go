package archive

import (
	"context"
	"errors"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/ident"
)

// retain applies the total retention to the records that only the bucket has, and reports whether the log start rose.
// It needs no request, so it continues while the store is down. Once all records are local, each replica applies
// retention to its segments.
func (a *Archiver) retain(now Time, p Policy, r exec.Archive, s exec.ArchiveState) bool {
	m := a.readable.Load()
	if m == nil || s.Start == s.LocalStart || s.Held || s.EpochStart != a.readableFor {
		return false
	}
	start := min(retainedFrom(now, p, m, s.Start, r.Log()), s.HighWatermark)
	if start > s.Start {
		r.DeleteBelow(start)
	}
	return start > s.Start
}

// retainedFrom returns the log start after retention.
func retainedFrom(now Time, p Policy, m *layout.Manifest, start ident.Offset, l *log.Log) ident.Offset {
	var size int64
	if p.Retention.Bytes >= 0 {
		size = m.Bytes() + l.BytesFrom(m.End)
	}
	for _, e := range m.Extents {
		newest := e.MaxTimestamp
		if newest < 0 {
			newest = e.UploadedMs
		}
		expired := p.Retention.Ms >= 0 && newest > 0 && now.passedMillis()-newest > p.Retention.Ms
		if size -= e.Bytes; e.End > start && !expired && (p.Retention.Bytes < 0 || size < p.Retention.Bytes) {
			break
		}
		start = max(start, e.End)
	}
	return start
}

// startLags reports whether the manifest lists records that the log has deleted.
func startLags(p Policy, s exec.ArchiveState, m *layout.Manifest) bool {
	return (s.Tiered || p.Backup) && s.Start > m.Start
}

// expire raises the manifest's start to the log's.
func (a *Archiver) expire(ctx context.Context, now Time, p Policy) error {
	s, _, err := a.state()
	if err != nil || !startLags(p, s, a.manifest) {
		return err
	}
	m := *a.manifest
	m.Start = s.Start
	first := layout.Find(m.Extents, m.Start)
	dropped := slices.Clone(m.Extents[:first])
	if slices.ContainsFunc(dropped, layout.Extent.IsPage) {
		a.sweepSoon(now)
	}
	if m.Extents = m.Extents[first:]; len(m.Extents) > 0 && m.Extents[0].IsPage() {
		// Retention needs the oldest objects one by one. A corrupt page expires as a whole.
		if objects, err := a.history(&m).Page(ctx, m.Extents[0]); err == nil {
			first = layout.Find(objects, m.Start)
			dropped = slices.Concat(dropped, objects[:first], m.Extents[:1])
			m.Extents = slices.Concat(objects[first:], m.Extents[1:])
		} else if !errors.Is(err, layout.ErrInvalid) {
			return err
		}
	}
	if m.End < m.Start {
		m.End, m.Open = m.Start, nil
	}
	m.Epochs = tierlog.Between(m.Epochs, m.Start, m.End)
	return a.commit(ctx, now, &m, dropped)
}
