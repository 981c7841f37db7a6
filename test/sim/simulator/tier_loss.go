package simulator

import (
	"context"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/ident"
)

// lose deletes an object of the source behind the back of its archivers and of the invariant ListedExists.
func (s *tierSim) lose(key string) {
	s.w.Trace("the bucket loses %s", key)
	s.counts.Losses++
	s.source.lost[key] = true
	delete(s.store.objects, s.source.key(key))
	s.store.Intercept = nil
	s.must(s.source.stores.Own.Delete(context.Background(), key))
	s.store.Intercept = s.store.intercept
}

// checkRepairs loses an object or a page whose records the leader has, and sometimes the manifest, just before local
// retention drops all records. The later checks read what was uploaded again.
func (s *tierSim) checkRepairs() {
	c := s.source
	if s.failed != "" || c.manifest == nil || !s.runFor(tierHealTime, s.caughtUp) {
		return
	}
	local := slices.DeleteFunc(slices.Clone(c.manifest.Extents), func(e layout.Extent) bool {
		return max(e.Base, c.manifest.Start) < c.leader().Log().StartOffset()
	})
	if len(local) == 0 {
		return
	}
	key := local[s.w.IntN(len(local))].Key()
	s.lose(key)
	if s.w.Chance(300) {
		s.lose(layout.ManifestKey(c.sequence))
	}
	if !c.config.tiered { // Only the daily sweep notices.
		c.skipped[c.meta.Leader] += 24 * time.Hour
	}
	repaired := s.runFor(tierHealTime, func() bool {
		for _, p := range c.replicas {
			p.Tiers().EvictConfirmed(s.w.Now(), s.wallMillis(), log.Limits{Ms: -1})
		}
		c.settle()
		return !c.listed[key] && s.caughtUp()
	})
	if !repaired {
		s.fail("Repairs: %s was not replaced: %+v", key, c.archivers[c.meta.Leader].Status())
	}
}

// checkMarkers decides each transaction by its producer's next marker, as a Mirror's copy of the log would.
func (s *tierSim) checkMarkers(read tierRead) {
	if s.plan.traits[traitCompact] { // Compaction removes markers.
		return
	}
	next := map[int64]ident.Offset{}
	for offset := read.end - 1; offset >= read.from; offset-- {
		r := read.records[offset]
		switch marker, marked := next[r.producer]; {
		case r.marker:
			next[r.producer] = offset
		case r.producer == noProducer || s.model.doubtful[r.producer]:
		case !marked || read.records[marker].commit != read.visible[offset]:
			s.fail("OneOutcome: the record at offset %d is visible: %t, but has no such marker", offset, read.visible[offset])
		}
	}
}

// checkSettled cuts a manifest before its last extent and within it. The records that stay must keep their markers.
func (s *tierSim) checkSettled(m *layout.Manifest) {
	if s.plan.traits[traitCompact] || s.plan.traits[traitUnclean] || s.listedEnd(m) == 0 {
		return
	}
	base := m.Extents[len(m.Extents)-1].Base
	for _, cut := range []ident.Offset{base, base + 1, m.End} {
		kept := s.branchOf(m)[:cut]
		for offset := m.SettledBelow(cut) - 1; offset >= m.Start; offset-- {
			if _, decided := kept.visible(int(offset)); !decided {
				s.fail("OneOutcome: a cut at %d keeps offset %d without its marker", cut, offset)
			}
		}
	}
}
