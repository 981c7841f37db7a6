package simulator

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/pkg/batch"
)

// loseAndSweep loses the second object, and waits until the leader reports exactly its offsets.
func (s tierScenario) loseAndSweep() layout.Extent {
	c := s.source
	lost := c.manifest.Extents[1]
	s.lose(lost.Key())
	c.skipped[0] += time.Minute
	s.await("the loss is reported", func() bool {
		return slices.Equal(c.archivers[0].Status().Missing, layout.Ranges{lost.Range()})
	})
	s.runFor(time.Second, nil)
	return lost
}

func TestTierNoReplicaEvictsWhatTheBucketHasLost(t *testing.T) {
	s := newTierScenario(t)
	c := s.source
	s.fill(30)
	s.awaitUpload()
	s.rejectRequests(storetest.OpPut)
	lost := s.loseAndSweep()
	s.evict(0, 1, 2)
	c.elect(1)
	s.runFor(time.Second, func() bool { s.evict(0, 1, 2); return false })
	s.expect(s.counts.Evictions == 0, "%d replicas have evicted", s.counts.Evictions)
	s.store.script = nil
	s.await("the object is replaced", func() bool { return !c.listed[lost.Key()] })
}

func TestTierOnlyTheReplicaWithTheLastCopyStopsEvicting(t *testing.T) {
	s := newTierScenario(t)
	c := s.source
	s.fill(30)
	s.awaitUpload()
	s.evict(0, 1)
	lost := s.loseAndSweep()
	end := s.fill(30)
	s.awaitUpload()
	s.evict(0, 1, 2)
	for id, p := range c.replicas {
		start := p.Log().StartOffset()
		s.expect(id == 2 && start == 0 || id != 2 && start == end, "replica %d has the offsets from %d", id, start)
	}
	c.elect(2)
	s.await("the object is replaced", func() bool { return !c.listed[lost.Key()] })
}

func TestTierUncleanLeaderRepeatsTheMarkersBeyondTheBucket(t *testing.T) {
	s := newTierScenario(t, traitUnclean)
	c := s.source
	s.isolate(1)
	s.produce(c.leader(), s.w.Dice, 0)
	s.produce(c.leader(), s.w.Dice, 1)
	end := s.end()
	s.produce(c.leader(), s.w.Dice, 2) // It keeps the markers local.
	s.endTransaction(c.leader(), batch.Marker{ProducerID: 0})
	s.endTransaction(c.leader(), batch.Marker{ProducerID: 1, Commit: true})
	s.await("the stable records are uploaded", func() bool { return c.manifest.End == end })
	c.elect(1)
	s.fill(0)
	read, err := s.consume(c.archivers[1], end, s.w.Dice)
	s.expect(err == nil && len(read.records) == 2, "got %+v, %v", read.records, err)
	for _, r := range read.records {
		s.expect(r.marker && r.commit == (r.producer == 1), "got %+v", r)
	}
}

func TestTierValuesThatCompactionRemovedLeaveTheBucketWhenItEnds(t *testing.T) {
	for name, tiered := range map[string]bool{"backup": false, "tiered": true} {
		t.Run(name, func(t *testing.T) {
			s := newTierScenario(t, traitUntiered, traitCompact, traitBackup)
			c := s.source
			s.fill(100)
			s.awaitUpload()
			s.compactAll()
			size := c.leader().Log().Size()
			s.expect(c.manifest.Bytes() > size, "the objects have no removed value")
			before, _ := s.consume(c.archivers[0], 0, s.w.Dice)

			s.rejectRequests(storetest.OpPut)
			c.config.compacted, c.config.tiered = false, tiered
			c.publish()
			changedMs := s.wallMillis()
			s.runFor(time.Second, func() bool { s.evict(0, 1, 2); return false })
			s.expect(s.counts.Evictions == 0, "a replica has evicted before the objects were replaced")
			s.expect(c.archivers[0].Status().CompleteAtMs <= changedMs, "the recovery point has passed the change")

			s.store.script = nil
			s.await("the objects equal the log", func() bool { return c.manifest.Bytes() == size && s.store.pending == 0 })
			s.evict(0)
			after, err := s.consume(c.archivers[0], 0, s.w.Dice)
			s.expect(err == nil && maps.Equal(after.records, before.records), "the records have changed: %v", err)
		})
	}
}

func TestTierTotalRetentionContinuesWhileTheStoreIsDown(t *testing.T) {
	for name, limits := range map[string]log.Limits{"size": {Ms: -1, Bytes: 2000}, "time": {Ms: 3000, Bytes: -1}} {
		t.Run(name, func(t *testing.T) {
			s := newTierScenario(t)
			c := s.source
			s.fill(30)
			s.awaitUpload()
			s.evict(0, 1, 2)
			s.rejectRequests()
			if limits.Bytes >= 0 { // This limit does not even need the manifest.
				c.elect(1)
			}
			s.setRetention(limits)
			s.fill(200)
			s.await("retention bounds the volumes", func() bool {
				s.evict(0, 1, 2)
				return max(c.replicas[0].Log().Size(), c.replicas[1].Log().Size(), c.replicas[2].Log().Size()) < 4000
			})
		})
	}
}
