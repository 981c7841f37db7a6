package archive

import (
	"context"
	"errors"
	"slices"

	"github.com/highwater-io/highwater/internal/tier/layout"
	"github.com/highwater-io/highwater/internal/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
	"github.com/highwater-io/highwater/pkg/node/exec"
)

// newStart returns the log start after retention. While all records are local, each replica applies retention to its segments.
func (a *Archiver) newStart(now Time, p Policy, s exec.ArchiveState, l *log.Log) ident.Offset {
	m := a.manifest
	if !s.Tiered && !p.Backup {
		return m.Start
	}
	start := max(m.Start, s.Start)
	if s.Start == s.LocalStart {
		return start
	}
	var size int64
	if p.Retention.Bytes >= 0 {
		size = m.Bytes() + l.BytesFrom(m.End)
	}
	for _, e := range m.Extents {
		newest := e.MaxTimestamp
		if newest < 0 {
			newest = e.UploadedMs
		}
		expired := p.Retention.Ms >= 0 && newest > 0 && now.WallMillis-newest > p.Retention.Ms
		if size -= e.Bytes; e.End > start && !expired && (p.Retention.Bytes < 0 || size < p.Retention.Bytes) {
			break
		}
		start = max(start, e.End)
	}
	return start
}

// expire raises the manifest's start, by retention or to follow the log's.
func (a *Archiver) expire(ctx context.Context, now Time, p Policy) error {
	s, l, err := a.state()
	if err != nil {
		return err
	}
	m := *a.manifest
	if m.Start = a.newStart(now, p, s, l); m.Start == a.manifest.Start {
		return nil
	}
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
	m.End = max(m.End, m.Start)
	m.Epochs = tierlog.Between(m.Epochs, m.Start, m.End)
	return a.commit(ctx, now, &m, dropped)
}
