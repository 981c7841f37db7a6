package simulator

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/storage/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

func TestTierFollowerThatEvictedBeforeTieringWasTurnedOffCanLead(t *testing.T) {
	s := newTierScenario(t)
	c := s.source
	evicted := s.fill(30)
	s.awaitUpload()
	s.evict(1)
	s.switchTiering()
	s.await("the bucket is empty", func() bool { return c.manifest.End == 0 })
	s.rejectRequests(storetest.OpPut)
	s.switchTiering()
	s.fill(5)
	c.elect(1)
	s.store.script = nil
	s.awaitUpload()
	s.awaitReadable()
	s.expect(c.leader().StartOffset() == evicted, "the log starts at %d instead of %d", c.leader().StartOffset(), evicted)
}

func TestTierDeletionStaysWhileTheManifestLags(t *testing.T) {
	for name, forget := range map[string]func(s tierScenario, before ident.Offset){
		"new replica": func(s tierScenario, before ident.Offset) {
			s.delete(before)
			s.source.restart(0) // It forgets what is uploaded, and so sends no seed.
			s.source.replaceVolume(1)
		},
		"follower that has not heard of tiering": func(s tierScenario, before ident.Offset) {
			s.store.script = nil
			s.switchTiering()
			s.source.replaceVolume(1)
			s.source.staleUntil[1] = s.w.Now().Add(10 * time.Second)
			s.switchTiering()
			s.awaitUpload()
			s.rejectRequests()
			s.delete(before)
			s.source.kill(1, s.w.Dice, 100)
		},
		"tiering turned off and on": func(s tierScenario, before ident.Offset) {
			s.switchTiering()
			s.delete(before)
			s.source.retain(1, noLimits)
			s.switchTiering()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTierScenario(t)
			c := s.source
			s.fill(60)
			s.awaitUpload()
			s.rejectRequests()
			before := c.replicas[1].Log().Segments()[2]
			forget(s, before)
			s.await("the replica is in the ISR", func() bool { return len(c.meta.ISR) == 3 })
			c.elect(1)
			s.store.script = nil
			s.await("the manifest follows the deletion", func() bool { return c.manifest.Start == before })
		})
	}
}

func TestTierLostCheckpointDoesNotDeleteTheHistory(t *testing.T) {
	s := newTierScenario(t)
	c := s.source
	s.fill(30)
	s.awaitUpload()
	s.evict(0)
	s.fill(1)
	s.must(c.disks[0].mem.Remove("/p/" + tierlog.CheckpointFile))
	c.restart(0)
	s.expect(c.leader().StartOffset() == 0, "the log starts at %d", c.leader().StartOffset())
	s.awaitUpload()
	s.awaitReadable()
	s.expect(c.manifest.Epochs[0].Start == 0, "the manifest has the epochs %v", c.manifest.Epochs)
}

func TestTierUncleanLeaderFencesItsPredecessorInAnEmptyBucket(t *testing.T) {
	s := newTierScenario(t, traitUnclean)
	c := s.source
	c.cutOffUntil[0] = ident.Never
	s.isolate(1, 2)
	s.fill(30)
	c.staleUntil[0] = ident.Never
	c.elect(1)
	s.store.script = func(a *tierArchiver, _ storetest.Op, _ string) (time.Duration, error) {
		if a.epoch == 1 && a.replica.Core().Role() == replication.Leader {
			return 0, errStoreDown
		}
		return 0, nil
	}
	s.fill(0)
	c.cutOffUntil[0] = 0
	s.runFor(20*time.Second, nil)
	s.expect(c.manifest != nil && c.manifest.LeaderEpoch == 1 && c.manifest.End == 0, "got the manifest %+v", c.manifest)
	c.staleUntil[0] = 0
}

func TestTierUncleanLeaderThatEvictedADiscardedHistoryContinuesTheBucket(t *testing.T) {
	s := newTierScenario(t, traitUnclean)
	c := s.source
	kept := s.fill(10)
	s.isolate(1, 2)
	s.fill(30)
	s.awaitUpload()
	s.evict(0)
	// Without tiering, the next leader is not held. It reaches the store only when tiering is back.
	c.staleUntil[0], c.pausedUntil[0] = ident.Never, ident.Never
	s.rejectRequests()
	s.switchTiering()
	c.elect(1)
	s.switchTiering()
	s.store.script = nil
	s.await("the manifest is cut", func() bool { return c.manifest.End == kept })
	c.staleUntil[0] = 0
	c.elect(0)
	s.awaitReadable()
	s.expect(c.leader().StartOffset() == 0 && s.end() == kept, "the log spans %d to %d instead of 0 to %d", c.leader().StartOffset(), s.end(), kept)
}

// Random schedules do not get here: the replica must miss that tiering was off, and its leader must know of no upload.
func TestTierTruncationLowersWhatAReplicaMayEvict(t *testing.T) {
	s := newTierScenario(t, traitUnclean)
	c := s.source
	kept := s.fill(10)
	s.isolate(1, 2)
	s.fill(30)
	s.awaitUpload()
	c.staleUntil[0] = ident.Never
	s.rejectRequests()
	s.switchTiering()
	c.elect(1)
	s.switchTiering()
	c.staleUntil[0] = 0
	end := s.fill(40)
	s.await("the old leader has the new history", func() bool { return c.replicas[0].HighWatermark() == end })
	s.evict(0)
	s.expect(c.replicas[0].Log().StartOffset() <= kept, "the replica has dropped the records below %d, but only those below %d are uploaded", c.replicas[0].Log().StartOffset(), kept)
}

func TestTierLeaderThatIsReleasedDuringItsClaimKeepsItsLog(t *testing.T) {
	s := newTierScenario(t, traitUnclean)
	c := s.source
	s.isolate(1)
	s.fill(30)
	s.awaitUpload()
	fencing := false
	s.store.script = func(_ *tierArchiver, op storetest.Op, _ string) (time.Duration, error) {
		if op == storetest.OpCreate && !fencing {
			fencing = true
			return 5 * time.Second, nil
		}
		return 0, nil
	}
	c.elect(1)
	s.await("the held leader fences", func() bool { return fencing })
	s.switchTiering()
	end := s.fill(3)
	s.runFor(10*time.Second, nil)
	s.expect(s.end() == end, "the log ends at %d instead of %d", s.end(), end)
}

func TestTierBackupThatLacksRemovedTombstonesIsNotServed(t *testing.T) {
	s := newTierScenario(t, traitUntiered, traitCompact, traitBackup)
	c := s.source
	s.fill(60)
	s.awaitUpload()
	s.rejectRequests(storetest.OpPut)
	for range 3 {
		s.fill(40)
		c.compact(0)
		s.runFor(time.Second, nil)
	}
	s.expect(c.leader().Log().TombstonesRemovedBelow() > c.manifest.End, "no tombstone beyond the manifest was removed")
	s.switchTiering()
	s.await("the manifest is tiered", func() bool { return c.manifest.Tiered && s.store.pending == 0 })
	s.evict(0)
	s.store.script = nil
	s.awaitUpload()
	s.evict(0)
	s.awaitReadable()
}

func TestTierFormerlyCompactedTopicHasItsTableInEveryManifest(t *testing.T) {
	s := newTierScenario(t, traitUntiered, traitCompact, traitBackup)
	c := s.source
	s.rejectRequests(storetest.OpPut)
	end := s.fill(100)
	s.expect(c.compact(0), "nothing was compacted")
	s.switchTiering()
	s.store.script = func(*tierArchiver, storetest.Op, string) (time.Duration, error) { return tierTick, nil }
	s.await("records are listed", func() bool { return c.manifest.End > 0 })
	s.expect(c.manifest.End == end, "the manifest ends at %d, but compaction has relied on the records below %d", c.manifest.End, c.leader().Log().CleanOffset())
}

func TestTierSmallObjectKeepsItsTombstones(t *testing.T) {
	s := newTierScenario(t, traitUntiered, traitCompact, traitBackup)
	c := s.source
	s.objectBytes = 1 << 20
	c.elect(0)
	s.fill(40)
	s.awaitUpload()
	s.fill(10)
	s.awaitUpload()
	s.rejectRequests(storetest.OpPut)
	for range 2 {
		s.produce(c.leader(), NewDice(2, 0), noProducer) // These dice yield no tombstone.
		s.fill(0)
		s.compactAll()
	}
	last := c.manifest.Extents[len(c.manifest.Extents)-1]
	s.expect(last.Base > 0 && last.Bytes < 2<<10, "the last object is not a small one after others: %+v", last)
	removed := c.leader().Log().TombstonesRemovedBelow()
	s.expect(removed > last.Base && removed <= last.End, "tombstones were removed below %d, and the last object is %+v", removed, last)
	s.switchTiering()
	s.store.script = nil
	s.awaitUpload()
	s.evict(0)
	s.awaitReadable()
}

func TestTierNewReplicaJoinsWithASeedBelowRemovedTombstones(t *testing.T) {
	s := newTierScenario(t, traitUntiered, traitCompact)
	c := s.source
	for range 120 {
		s.produce(c.leader(), s.w.Dice, 0)
	}
	s.endTransaction(c.leader(), batch.Marker{ProducerID: 0, Commit: true})
	for range 3 {
		s.fill(1)
		s.compactAll()
	}
	c.replaceVolume(1) // Its copy has other segment boundaries.
	s.await("replica 1 has joined", func() bool { return len(c.meta.ISR) == 3 })
	c.elect(1)
	s.switchTiering()
	s.awaitUpload()
	seed, removed := c.leader().Core().SeedOffset(), c.leader().Log().TombstonesRemovedBelow()
	s.expect(seed > 0 && seed < removed, "the seed is at %d, and tombstones were removed below %d", seed, removed)
	c.replaceVolume(2)
	s.await("replica 2 has joined", func() bool { return len(c.meta.ISR) == 3 })
}

func TestTierManifestOfADeposedLeaderIsRemovedFromAnIdlePartition(t *testing.T) {
	s := newTierScenario(t)
	s.fill(10)
	s.awaitUpload()
	late := s.source.key(layout.ManifestKey(1))
	s.must(s.store.Create(context.Background(), late, s.source.manifest.Encode()))
	s.runFor(2*time.Minute, func() bool { return !s.store.objects[late] })
	s.expect(!s.store.objects[late], "%s remains", late)
}

func TestTierPagesAreFoldedCutAndUnfolded(t *testing.T) {
	s := newTierScenario(t, traitUntiered, traitBackup, traitUnclean)
	c := s.source
	s.objectBytes = 100
	c.elect(0)
	kept := s.fill(layout.PageExtents + 20)
	s.isolate(1)
	s.fill(2 * layout.PageExtents)
	s.awaitUpload()
	s.expect(c.manifest.Extents[layout.Find(c.manifest.Extents, kept)].IsPage(), "offset %d is in no page", kept)
	c.pausedUntil[1] = 0
	c.elect(1)
	s.await("the manifest is cut", func() bool { return c.manifest.End == kept })
	s.switchTiering()
	s.fill(2 * layout.PageExtents)
	s.awaitUpload()
	s.evict(0, 1, 2)
	s.awaitReadable()
	page := c.manifest.Extents[slices.IndexFunc(c.manifest.Extents, layout.Extent.IsPage)]
	s.delete(page.Base + 10)
	s.await("the page is unfolded", func() bool { return c.manifest.Start == page.Base+10 && !c.manifest.Extents[0].IsPage() })
	s.awaitReadable()
}

func TestTierDamagedObjectFailsOnlyItsOwnRange(t *testing.T) {
	ctx := context.Background()
	for name, damage := range map[string]func(s tierScenario, key string, content, other []byte){
		"missing":       func(s tierScenario, key string, _, _ []byte) { s.must(s.store.Delete(ctx, key)) },
		"corrupt block": func(s tierScenario, key string, _, _ []byte) { s.store.Corrupt(key, 70) },
		"corrupt index": func(s tierScenario, key string, content, _ []byte) { s.store.Corrupt(key, int64(len(content)-1)) },
		"truncated":     func(s tierScenario, key string, content, _ []byte) { s.put(key, content[:len(content)-1]) },
		"empty":         func(s tierScenario, key string, _, _ []byte) { s.put(key, nil) },
		"swapped":       func(s tierScenario, key string, _, other []byte) { s.put(key, other) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newTierScenario(t)
			s.fill(20)
			s.awaitUpload()
			history, _ := s.source.archivers[0].History()
			key, content := s.get(history.Extents[1])
			_, other := s.get(history.Extents[2])
			s.store.Intercept = nil // The checker would report the damage.
			damage(s, key, content, other)
			for i, e := range history.Extents {
				_, _, _, err := history.Read(ctx, layout.Selection{From: e.Base, Below: e.End, MinOne: true})
				if i == 1 && !errors.Is(err, layout.ErrInvalid) || i != 1 && err != nil {
					t.Errorf("extent %d: got %v", i, err)
				}
			}
			s.put(key, content)
			s.store.Intercept = s.store.intercept
		})
	}
}

func (s tierScenario) get(e layout.Extent) (key string, content []byte) {
	key, content = s.source.key(e.Key()), make([]byte, e.Bytes+e.IndexBytes)
	body, err := s.store.Get(context.Background(), key, 0, -1)
	s.expect(err == nil, "%v", err)
	_, err = body.Read(content)
	s.must(err)
	return key, content
}

func (s tierScenario) put(key string, content []byte) {
	s.must(s.store.Put(context.Background(), key, strings.NewReader(string(content)), int64(len(content))))
}
