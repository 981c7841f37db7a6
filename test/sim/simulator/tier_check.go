package simulator

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/pkg/ident"
)

// The invariants of tiered storage:
//
//   - OneHistory, ReadCommitted, Lookups: both tiers of the leader have exactly its history from the log start. A read_committed
//     consumer receives the committed records, and searches by time find the right ones.
//   - AckedStays: without an unclean election, every leader has every acknowledged record.
//   - ListedStays: while a topic is tiered, even an unclean election loses no record that a manifest has listed.
//   - StartRises: only a deletion, retention or the end of tiering raises a log start.
//   - DeletedStays: without an unclean election, no leader has a record whose deletion was acknowledged.
//   - Deduplicates: without an unclean election or compaction, the leader recognizes a retry of each producer's last 5 batches in either tier.
//   - EvictedIsListed: the bucket has the records that a replica has dropped.
//   - ListedExists: every object that the latest manifest lists exists.
//   - CatchesUp, Evicts, Swept: after the faults, the bucket gets all records, every replica can drop them and still lead, and
//     the store has only the latest manifest and its objects.
//   - OneOutcome: a log that continues the bucket has the true marker of each uploaded transaction.
//   - Repairs: the leader uploads a lost object or manifest again before it drops its own copy.
//   - Restores: see tier_restore.go. tier_points.go has those of restore points.

// checkWrite runs after each change of the store.
func (s *tierSim) checkWrite(c *tierCluster, op storetest.Op, key string) {
	sequence, isManifest := layout.ParseManifestKey(key)
	switch {
	case op == storetest.OpDelete && (c.listed[key] || isManifest && sequence == c.sequence):
		s.fail("ListedExists: %s of %s was deleted, although manifest %d needs it", key, c.name, c.sequence)
	case op == storetest.OpCreate && isManifest && sequence > c.sequence:
		s.checkManifest(c)
	}
}

func (s *tierSim) checkManifest(c *tierCluster) {
	m, sequence, err := archive.Latest(context.Background(), c.stores.Own)
	if s.must(err); err != nil {
		return
	}
	s.w.Trace("%s: epoch %d lists %d to %d, tiered: %t", c.name, m.LeaderEpoch, m.Start, m.End, m.Tiered)
	s.counts.Manifests++
	previous := c.manifest
	c.manifest, c.sequence, c.listed = m, sequence, make(map[string]bool, len(c.listed)+1)
	for _, e := range m.Extents {
		if _, known := c.pages[e.Name]; e.IsPage() && !known {
			s.counts.Pages++
			c.pages[e.Name], _ = archive.History{Manifest: m, Stores: c.stores}.Page(context.Background(), e) // A missing one is reported below.
		}
		for _, object := range append(c.pages[e.Name], e) {
			// A live source can delete expired objects before a restore has copied them.
			c.listed[object.Key()] = true
			absent := !s.store.objects[c.key(object.Key())] && !c.lost[object.Key()]
			if absent && !m.Borrows(object) && (c == s.source || s.restore.needs(object)) {
				s.fail("ListedExists: manifest %d of %s lists the missing %s", sequence, c.name, object.Name)
			}
		}
	}
	if c != s.source {
		return
	}
	s.checkSettled(m)
	if m.Tiered {
		s.model.tieredEnd = max(s.model.tieredEnd, m.End)
	}
	if !s.mayStartAt(m.Start) {
		s.fail("StartRises: the manifest starts at %d, but only the offsets below %d may be deleted", m.Start, s.model.mayDelete)
	}
	if previous != nil && !s.model.everUntiered && (m.End < previous.End || m.Start < previous.End && !s.branchOf(m).has(s.branchOf(previous), s.listedEnd(previous))) {
		s.fail("ListedStays: the manifest with the epochs %v up to %d replaces one with %v up to %d", m.Epochs, m.End, previous.Epochs, previous.End)
	}
}

// branchOf returns the history that a manifest claims to list.
func (s *tierSim) branchOf(m *layout.Manifest) tierBranch {
	if len(m.Epochs) == 0 {
		return nil
	}
	return s.model.branches[m.Epochs[len(m.Epochs)-1].Epoch]
}

// listedEnd is 0 for a manifest without records.
func (s *tierSim) listedEnd(m *layout.Manifest) ident.Offset {
	if m == nil || m.Start == m.End {
		return 0
	} else if int(m.End) > len(s.branchOf(m)) {
		s.fail("OneHistory: the manifest with the epochs %v ends at %d, beyond their records", m.Epochs, m.End)
		return 0
	}
	return m.End
}

// checkOffsets has the checks that need no read.
func (s *tierSim) checkOffsets() {
	c, m := s.source, &s.model
	for id, p := range c.replicas {
		start, localStart := p.StartOffset(), p.Log().StartOffset()
		if !s.mayStartAt(start) {
			s.fail("StartRises: replica %d starts at %d, but only the offsets below %d may be deleted", id, start, m.mayDelete)
		}
		// A replica outside the ISR may have a history that an unclean election of an untiered topic has ended.
		current := !m.everUntiered || slices.Contains(c.meta.ISR, ident.NodeID(id)) && !c.meta.Recovering
		if current && start < localStart && (c.manifest == nil || c.manifest.End < localStart) && !s.mayStartAt(localStart) {
			s.fail("EvictedIsListed: replica %d has dropped the offsets from %d to %d, which the manifest lacks", id, start, localStart)
		}
	}
	m.disabling = m.disabling && (!c.config.tiered || c.behind != [3]bool{})
	p, _ := c.serving()
	if p == nil {
		return
	}
	branch := m.branches[c.meta.LeaderEpoch]
	for _, ack := range m.acknowledged[max(len(m.acknowledged)-8, 0):] {
		if ack.epoch >= c.uncleanEpoch && !branch.has(m.branches[ack.epoch], ack.end) {
			s.fail("AckedStays: the leader lacks offset %d of epoch %d", ack.end-1, ack.epoch)
		}
	}
	if end := s.listedEnd(c.manifest); !m.everUntiered && end > p.StartOffset() && !branch.has(s.branchOf(c.manifest), end) {
		s.fail("ListedStays: the leader lacks offset %d of the epochs %v", end-1, c.manifest.Epochs)
	}
	if m.deleted.epoch >= c.uncleanEpoch && p.StartOffset() < m.deleted.end {
		s.fail("DeletedStays: the leader starts at %d, although the deletion below %d was acknowledged", p.StartOffset(), m.deleted.end)
	}
}

// checkLeader reports whether the leader could serve the whole log.
func (s *tierSim) checkLeader(d Dice) bool {
	c := s.source
	p, a := c.serving()
	if p == nil {
		return false
	}
	disk := &c.disks[a.id]
	defer func(armed *trioCrash) { disk.crash = armed }(disk.crash)
	disk.crash = nil
	// Until a leader has fenced its predecessor, that one can still replace objects.
	claimed := c.manifest != nil && c.manifest.LeaderEpoch == a.epoch
	history, known := a.History()
	claimed = claimed && known && history.End == c.manifest.End && history.Start == c.manifest.Start && a.yield == nil
	read, err := s.consume(a, p.StartOffset(), d)
	if err != nil {
		if claimed && !errors.Is(err, archive.ErrNotListed) {
			s.fail("OneHistory: %v", err)
		}
		return false
	}
	branch := s.model.branches[a.epoch]
	if s.compare("OneHistory", read, read.end, branch); claimed {
		s.checkLookups(history, branch, p.StartOffset(), d)
	}
	if !s.plan.traits[traitUnclean] && !s.plan.traits[traitCompact] {
		s.checkRetries(p.Log(), branch, p.StartOffset())
	}
	return true
}

// checkRetries resends the batches that a producer may have in flight. A correct log appends none of them.
func (s *tierSim) checkRetries(l *log.Log, branch tierBranch, start ident.Offset) {
	const inFlight = 5
	retried := map[int64]int{}
	for offset := l.EndOffset() - 1; offset >= start && s.failed == ""; offset-- {
		r := branch[offset]
		if s.model.sent[r] == nil || retried[r.producer] == inFlight {
			continue
		}
		retried[r.producer]++
		if info, err := l.AppendAsLeader(slices.Clone(s.model.sent[r]), s.source.meta.LeaderEpoch); err != nil || info.First != offset {
			s.fail("Deduplicates: a retry of producer %d's batch at %d got %+v, %v; the local log starts at %d", r.producer, offset, info, err, l.StartOffset())
		}
	}
}

func (s *tierSim) checkEvicts() {
	c := s.source
	evicted := func() (all bool) {
		all = true
		for id, p := range c.replicas {
			c.retain(ident.NodeID(id), log.Limits{Ms: -1})
			all = all && p.Log().StartOffset() == p.Log().EndOffset()
		}
		return all
	}
	if c.config.tiered && !s.runFor(5*time.Second, evicted) {
		s.fail("Evicts: a replica keeps records that the bucket has")
	}
}

// checkSwept skips the week for which the objects of a discarded history are kept.
func (s *tierSim) checkSwept() {
	c := s.source
	c.config.retention = noLimits
	c.publish()
	if s.points != nil {
		s.points.expire()
	}
	s.w.Run(s.w.Now().Add(8 * 24 * time.Hour))
	if !s.runFor(tierHealTime, s.caughtUp) {
		s.fail("CatchesUp: the archiver does not come to rest: %+v", c.archivers[c.meta.Leader].Status())
	}
	for _, key := range s.store.Keys() {
		inPartition := strings.TrimPrefix(key, c.key(""))
		current := c.listed[inPartition] || inPartition == layout.ManifestKey(c.sequence) ||
			strings.HasPrefix(key, c.name+"/points/"+layout.ManifestsDir)
		if strings.HasPrefix(key, c.name+"/") && !current {
			s.fail("Swept: %s remains", key)
		}
	}
}
