package simulator

import (
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
)

// tierRestore is a cluster that restores the source's partition while the source keeps running. It must finish, have one history
// with every record that was acknowledged before the reported recovery point, and leave no transaction open.
type tierRestore struct {
	*tierCluster
	// acknowledged is the last batch before the recovery point.
	acknowledged tierAck
	deadline     ident.Instant
	// point is nil if the source's current backup is restored.
	point *tierPoint
}

func (s *tierSim) beginRestore() {
	source, m := s.source, &s.model
	if s.restore != nil || !source.config.backup || source.manifest == nil {
		return
	}
	config := source.config
	config.retention, config.restore = noLimits, &archive.Restore{FirstEpoch: source.meta.LeaderEpoch + 10_000}
	var point *tierPoint
	if s.points != nil {
		point = s.points.choose()
	}
	if point != nil {
		config.fromPoint = true
		config.tiered = point.manifest.Tiered
		config.compacted = s.plan.traits[traitCompact] && !config.tiered
	}
	r := &tierRestore{point: point, tierCluster: newTierCluster(s, fmt.Sprint("restore", len(s.store.clusters)), config), deadline: s.w.Now().Add(tierHealTime)}
	r.stores.Source = source.stores.Own
	if point != nil {
		r.stores.Source = points.NewSource(s.points.keeper.Store, point.id).Partition(tierPartition)
	}
	for _, ack := range m.acknowledged {
		if point == nil && ack.atMs < m.complete.atMs && min(ack.epoch, m.complete.epoch) >= source.uncleanEpoch && ack.end > r.acknowledged.end {
			r.acknowledged = ack
		}
	}
	s.restore = r
	r.start(config.restore.FirstEpoch)
}

// needs reports whether a restore must get an object. The source may have deleted it, or discarded it after an unclean election.
func (r *tierRestore) needs(object layout.Extent) bool {
	return r != nil && (r.point != nil || r.acknowledged.epoch >= r.s.source.uncleanEpoch && !r.s.mayStartAt(object.End))
}

func (s *tierSim) stepRestore() {
	r := s.restore
	if r == nil {
		return
	}
	r.tick()
	p, a := r.serving()
	if status := r.archivers[0].Status(); p == nil || a.yield != nil || status.Restoring || status.UploadedEnd < 0 || len(r.meta.ISR) < 3 {
		if s.w.Now() > r.deadline {
			s.fail("Restores: it has not finished: ISR %v, %+v", r.meta.ISR, status)
		}
		return
	}
	s.checkRestored(r, a)
	s.restore = nil
}

func (s *tierSim) checkRestored(r *tierRestore, a *tierArchiver) {
	m, p := &s.model, a.replica
	start, end := p.StartOffset(), p.Log().EndOffset()
	if p.LastStableOffset() != end {
		s.fail("Restores: the log is stable below %d and ends at %d", p.LastStableOffset(), end)
	}
	if !s.mayStartAt(start) {
		s.fail("Restores: the log starts at %d, but only the offsets below %d may be deleted", start, m.mayDelete)
	}
	if r.point != nil {
		s.checkPointRestored(r, a)
		return
	}
	if r.config.tiered {
		s.counts.Borrows++
		s.mayStartAt(end)
		start = max(start, min(m.mayDelete, end))
	} else {
		s.counts.Downloads++
	}
	read, err := s.consume(a, start, s.w.Dice)
	// The restore has added the last markers. Only their epoch identifies them, because the source can write an identical one.
	for end > start && read.records[end-1].marker && r.added(a, end-1) {
		end--
	}
	if r.acknowledged.epoch < s.source.uncleanEpoch && err != nil {
		return
	} else if err != nil {
		s.fail("Restores: %v", err)
	}
	s.checkMarkers(read)
	if r.acknowledged.epoch >= s.source.uncleanEpoch && end < r.acknowledged.end && !s.mayStartAt(r.acknowledged.end) {
		s.fail("Restores: the log ends at %d, but the records below %d were acknowledged before the recovery point", end, r.acknowledged.end)
	}
	s.compareRestored("Restores", a, read, end)
}

// checkPointRestored allows for nothing that the source has done since the point was created.
func (s *tierSim) checkPointRestored(r *tierRestore, a *tierArchiver) {
	s.counts.PointRestores++
	pinned, start, end := r.point.manifest, a.replica.StartOffset(), a.replica.Log().EndOffset()
	read, err := s.consume(a, start, s.w.Dice)
	if err != nil || start != pinned.Start || end < pinned.End {
		s.fail("PointRestores: the log spans %d to %d instead of %d to %d: %v", start, end, pinned.Start, pinned.End, err)
		return
	}
	s.checkMarkers(read)
	s.compareRestored("PointRestores", a, read, pinned.End)
}

// compareRestored compares the records below end with the history of the source's leader that wrote the last one.
func (s *tierSim) compareRestored(invariant string, a *tierArchiver, read tierRead, end ident.Offset) {
	epoch, known := a.replica.EpochAt(end - 1)
	if !known || end <= read.from {
		return
	}
	branch := s.model.branches[epoch]
	for later := epoch; later <= s.source.meta.LeaderEpoch; later++ { // A later epoch can have the markers.
		if other := s.model.branches[later]; int(end) <= min(len(branch), len(other)) && other[end-1] == branch[end-1] {
			branch = other
		}
	}
	s.compare(invariant, read, end, branch)
}

// added reports whether one of the restoring cluster's leaders has written the record at an offset.
func (r *tierRestore) added(a *tierArchiver, offset ident.Offset) bool {
	epoch, known := a.replica.EpochAt(offset)
	return known && epoch >= r.config.restore.FirstEpoch
}
