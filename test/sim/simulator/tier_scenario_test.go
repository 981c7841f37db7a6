package simulator

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// These scenarios are known bugs of other implementations.

// Redpanda 4624 and 1784.
func TestTierLeadershipMovesDuringAnUploadWithoutAGap(t *testing.T) {
	for _, slow := range []storetest.Op{storetest.OpPut, storetest.OpCreate, storetest.OpList, storetest.OpDelete} {
		t.Run(string(slow), func(t *testing.T) {
			s := newTierScenario(t)
			c := s.source
			s.fill(30)
			s.awaitUpload()
			stuck := false
			s.store.script = func(a *tierArchiver, op storetest.Op, _ string) (time.Duration, error) {
				if a.epoch == 0 && op == slow && !stuck {
					stuck = true
					return 3 * time.Second, nil
				}
				return 0, nil
			}
			s.fill(30)
			s.await("an upload is in flight", func() bool { return stuck })
			s.expect(!slices.Equal(c.replicas[0].Log().Segments(), c.replicas[1].Log().Segments()), "the replicas have the same segments")
			c.staleUntil[0] = s.w.Now().Add(5 * time.Second)
			c.elect(1)
			s.fill(30)
			s.runFor(5*time.Second, nil)
			s.awaitUpload()
			s.evict(0, 1, 2)
			s.awaitReadable()
			s.expect(s.counts.DeposedRequests > 0 && c.manifest.LeaderEpoch == 1, "%d requests of the deposed leader, and a manifest of epoch %d", s.counts.DeposedRequests, c.manifest.LeaderEpoch)
		})
	}
}

// Redpanda 8959.
func TestTierManifestCatchesUpAfterACrashWithoutFurtherWrites(t *testing.T) {
	s := newTierScenario(t)
	s.awaitUpload()
	s.rejectRequests(storetest.OpCreate)
	end := s.fill(3)
	s.await("an object is uploaded", func() bool { return len(s.unlisted()) > 0 })
	s.source.kill(0, s.w.Dice, 0)
	s.source.settle()
	s.store.script = nil
	s.awaitUpload()
	s.expect(s.source.manifest.End == end, "the manifest ends at %d instead of %d", s.source.manifest.End, end)
}

// Redpanda 8945.
func TestTierUploadsContinueAfterEveryObjectHasExpired(t *testing.T) {
	s := newTierScenario(t)
	end := s.fill(30)
	s.awaitUpload()
	s.evict(0, 1, 2)
	s.setRetention(log.Limits{Ms: 3000, Bytes: -1})
	s.await("the objects expire", func() bool { return s.source.manifest.Start == end && s.source.leader().StartOffset() == end })
	s.fill(5)
	s.awaitUpload()
	s.expect(s.source.manifest.Start == end, "the manifest starts at %d instead of %d", s.source.manifest.Start, end)
}

// Redpanda 26052. Every offset is tried, so some lie within an object, a batch, or the records that are not uploaded yet.
func TestTierUploadsContinueAfterTheStartRisesIntoASegment(t *testing.T) {
	s := newTierScenario(t)
	for before := range ident.Offset(12) {
		start := s.fill(2)
		s.awaitUpload()
		s.evict(0, 1, 2)
		s.rejectRequests()
		s.fill(10)
		s.delete(start - 2 + before)
		s.store.script = nil
		s.awaitUpload()
		s.expect(s.source.manifest.Start == start-2+before, "the manifest starts at %d instead of %d", s.source.manifest.Start, start-2+before)
		for range 20 { // The lookups have random ranges.
			s.awaitReadable()
		}
	}
}

// KAFKA-15351 and KAFKA-16146.
func TestTierLogStartSurvivesFailoverAndRestartAfterRetention(t *testing.T) {
	s := newTierScenario(t)
	c := s.source
	s.fill(60)
	s.awaitUpload()
	s.evict(0, 1, 2)
	s.setRetention(log.Limits{Ms: -1, Bytes: 2000})
	s.await("retention has reached a follower", func() bool { return c.replicas[2].StartOffset() > 0 })
	s.runFor(time.Second, nil)
	start := c.leader().StartOffset()
	for _, fault := range []func(){func() { c.elect(1) }, func() { c.restart(1) }, func() { c.kill(1, s.w.Dice, 0); c.settle() }} {
		fault()
		s.expect(c.leader().StartOffset() == start, "the log start has moved from %d to %d", start, c.leader().StartOffset())
		s.awaitReadable()
	}
}

// KAFKA-17062 and KAFKA-17428.
func TestTierLeftoversOfFailedUploadsAreNotCountedAndAreRemoved(t *testing.T) {
	s := newTierScenario(t)
	c := s.source
	s.fill(20)
	s.awaitUpload()
	s.evict(0)
	s.setRetention(log.Limits{Ms: -1, Bytes: c.manifest.Bytes() + 1000})
	creates := 0
	s.store.script = func(_ *tierArchiver, op storetest.Op, _ string) (time.Duration, error) {
		if op == storetest.OpCreate {
			creates++
		}
		if op == storetest.OpDelete || op == storetest.OpCreate && creates%2 == 1 && creates < 16 { // The claims in between succeed.
			return 0, errStoreDown
		}
		return 0, nil
	}
	s.fill(5)
	s.awaitUpload()
	s.runFor(70*time.Second, nil)
	s.expect(len(s.unlisted()) == 8 && c.leader().StartOffset() == 0, "the log starts at %d, with the leftovers %v", c.leader().StartOffset(), s.unlisted())
	s.store.script = nil
	s.await("the leftovers are removed", func() bool { return len(s.unlisted()) == 0 })
}

// KAFKA-15388.
func TestTierFetchInAGapOfAFormerlyCompactedTopicReturnsTheNextRecord(t *testing.T) {
	s := newTierScenario(t, traitUntiered, traitCompact)
	c := s.source
	end := s.fill(100)
	s.expect(c.compact(0), "nothing was compacted")
	s.switchTiering()
	s.awaitUpload()
	s.evict(0)
	all, err := s.consume(c.archivers[0], 0, s.w.Dice)
	s.expect(err == nil && len(all.records) < int(end)/2 && s.counts.RemoteReads > 0, "read %d of %d records: %v", len(all.records), end, err)
	history, _ := c.archivers[0].History()
	for from := range end {
		_, next, _, err := history.Read(context.Background(), layout.Selection{From: from, Below: end, MinOne: true})
		s.expect(err == nil && next > from, "a read at %d continues at %d: %v", from, next, err)
		rest, _ := s.consume(c.archivers[0], from, s.w.Dice)
		s.expect(len(rest.records) == len(all.records), "got %d records from offset %d instead of %d", len(rest.records), from, len(all.records))
		delete(all.records, from)
	}
}

// KAFKA-16780 and KAFKA-17801.
func TestTierRemoteReadListsAbortsWhoseMarkersAreLaterOrLocal(t *testing.T) {
	s := newTierScenario(t)
	c := s.source
	s.produce(c.leader(), s.w.Dice, 0)
	s.produce(c.leader(), s.w.Dice, 1)
	s.fill(40)
	s.endTransaction(c.leader(), batch.Marker{ProducerID: 0})
	s.fill(40)
	s.produce(c.leader(), s.w.Dice, 2) // It keeps the next marker local.
	s.endTransaction(c.leader(), batch.Marker{ProducerID: 1})
	stable := s.source.leader().Log().LastStableOffset(s.end())
	s.await("the stable records are uploaded", func() bool { return c.manifest != nil && c.manifest.End == stable && s.store.pending == 0 })
	s.evict(0)
	history, _ := c.archivers[0].History()
	gets := s.store.Requests(storetest.OpGet)
	_, _, aborts, err := history.Read(context.Background(), layout.Selection{Below: stable, MaxBytes: 1 << 20})
	gets = s.store.Requests(storetest.OpGet) - gets
	s.expect(err == nil && len(aborts) > 0 && gets == 2, "got the aborts %v with %d requests: %v", aborts, gets, err)
	read, err := s.consume(c.archivers[0], 0, s.w.Dice)
	s.expect(err == nil && c.leader().Log().StartOffset() > 10, "the local log starts at %d: %v", c.leader().Log().StartOffset(), err)
	for offset, r := range read.records {
		s.expect(r.producer == noProducer || !read.visible[offset], "the aborted record at offset %d is visible", offset)
	}
}
