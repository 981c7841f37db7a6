package tiering

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestReportDatesABackupByTheCorrectedClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		at := h.now()
		h.keeper.backedUp.Store(&backupMark{atMs: at.WallMillis + time.Hour.Milliseconds(), at: at.Monotonic})
		virtualtime.Sleep(time.Minute)
		if got := h.Report(); got.MetadataBackupAtMs != at.WallMillis || got.NowMs != at.WallMillis+time.Minute.Milliseconds() {
			t.Errorf("got %+v, want a backup at %d that is 1 minute old", got, at.WallMillis)
		}
	})
}

func TestMetadataBackupIsAsOldAsItsImageAfterAClockCorrection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		h.o.Config.BackupIntervalMillis, h.o.Own = 1000, h.store
		delta := metadata.NewDelta(metadata.Empty())
		h.must(delta.Replay(&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)}))
		virtualtime.Sleep(time.Second)
		arrivedAtMs := h.o.Clock.WallMillis()
		h.o.Clock.SetWallOffset(time.Hour)
		h.MetadataChanged(delta, delta.Image(1, 1))
		virtualtime.Sleep(time.Minute)
		h.keeper.backUpMetadata(t.Context(), h.image.Load())
		h.o.Clock.SetWallOffset(0)
		if got := h.Report().MetadataBackupAtMs; got != arrivedAtMs {
			t.Errorf("the backup is dated %d ms after its image", got-arrivedAtMs)
		}
	})
}

func TestChangedAccessIsBackedUpBeforeTheInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		h.o.Config.BackupIntervalMillis, h.o.Own = time.Hour.Milliseconds(), h.store
		image := metadata.Empty()
		for i, step := range []struct {
			record   metadata.Record
			after    time.Duration
			uploaded bool
		}{
			{&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)}, 0, true},
			{&metadata.NoOpRecord{}, accessPause, false},
			{&metadata.UserScramCredentialRecord{Name: "app", Mechanism: 2, Iterations: 4096}, 0, true},
			{&metadata.RemoveUserScramCredentialRecord{Name: "app", Mechanism: 2}, 0, false},
			{&metadata.NoOpRecord{}, accessPause, true},
			{&metadata.AccessControlEntryRecord{ID: ident.UUID{1}, ResourceType: 2, PatternType: 3, Operation: 2, PermissionType: 2}, accessPause, true},
		} {
			delta := metadata.NewDelta(image)
			h.must(delta.Replay(step.record))
			image = delta.Image(ident.Offset(i), 1)
			virtualtime.Sleep(step.after)
			h.keeper.backUpMetadata(t.Context(), &observedImage{Image: image, offset: ident.Offset(i), atMs: h.o.Clock.WallMillis()})
			if uploaded := h.keeper.backedUp.Load().image == image; uploaded != step.uploaded {
				t.Errorf("step %d, %T: uploaded is %t, want %t", i, step.record, uploaded, step.uploaded)
			}
		}
	})
}

func TestKeeperWithoutTheQuorumCreatesNoPoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		h.o.Config.BackupIntervalMillis, h.o.Config.BackupKeepMillis = 1000, time.Hour.Milliseconds()
		delta := metadata.NewDelta(metadata.Empty())
		h.must(delta.Replay(&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)}))
		h.points.o.Own = h.store
		image := &observedImage{Image: delta.Image(1, 1), offset: 1, atMs: h.o.Clock.WallMillis(), at: h.o.Clock.Now()}
		virtualtime.Sleep(2 * maxImageAge)
		h.o.Clock.SetWallOffset(-2 * maxImageAge)
		if h.points.maintain(t.Context(), image); h.points.report(image.Image) != nil {
			t.Fatalf("got %+v from outdated metadata", h.points.report(image.Image))
		}
		image.atMs, image.at = h.o.Clock.WallMillis(), h.o.Clock.Now()
		h.points.maintain(t.Context(), image)
		if report := h.points.report(image.Image); report == nil || report.Count != 1 {
			t.Errorf("got %+v from current metadata", report)
		}
	})
}

func TestPointFollowsTheEndOfARestoreWithoutDraftsInBetween(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, store := newHarness(t), storetest.NewMemory(time.Now)
		h.o.Config.BackupIntervalMillis, h.o.Config.BackupKeepMillis = time.Hour.Milliseconds(), 24*time.Hour.Milliseconds()
		h.points.o.Own = store
		h.points.collectAt.Store(int64(ident.Never)) // A collection could overtake a draft.
		var requests atomic.Int64
		store.Intercept = func(_ storetest.Op, _ string, do func() error) error {
			requests.Add(1)
			return do()
		}
		image := imagetest.With(metadata.Empty(), &metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)})
		restore := func(name string, id ident.UUID) {
			image = imagetest.With(image, &metadata.TopicRecord{Name: name, TopicID: id})
			image = imagetest.With(image, &metadata.PartitionRecord{TopicID: id, Replicas: []ident.NodeID{0}})
			image = imagetest.With(image, marks.Restore{}.Record(id))
		}
		upload := func(id ident.UUID, sequence int64, borrowedBelow ident.Offset) {
			object := layout.Extent{Name: layout.Writer{LeaderEpoch: 2, Claim: 5}.Name(0, 1, layout.Records), End: 5, Bytes: 300, IndexBytes: 82}
			m := layout.Manifest{
				Sweep: 1, Tiered: true, End: 5, BorrowedBelow: borrowedBelow, Epochs: []epoch.Entry{{Epoch: 2}}, Extents: []layout.Extent{object},
			}
			h.must(store.Create(t.Context(), layout.PartitionDir(ident.TopicPartition{Topic: id})+layout.ManifestKey(sequence), m.Encode()))
		}
		expect := func(after time.Duration, count int, omitted string) {
			t.Helper()
			virtualtime.Sleep(after)
			h.points.maintain(t.Context(), &observedImage{Image: image, atMs: h.o.Clock.WallMillis(), at: h.o.Clock.Now()})
			if got := h.points.catalog.Points; len(got) != count || count > 0 && got[count-1].Omitted != omitted {
				t.Fatalf("got %+v, want %d points, the last of which omits %q", got, count, omitted)
			}
		}

		a, stalled := ident.UUID{1}, ident.UUID{2}
		restore("a", a)
		expect(0, 0, "")
		requests.Store(0)
		for range 5 {
			expect(keeperRetry, 0, "")
		}
		if n := requests.Load(); n > 0 {
			t.Errorf("waiting for a marked topic took %d requests", n)
		}
		upload(a, 1, 5)
		image = imagetest.With(image, marks.RestoreRemoval(a))
		expect(keeperRetry, 0, "")
		upload(a, 2, 0)
		expect(keeperRetry, 1, "")

		restore("stalled", stalled)
		expect(time.Hour, 2, "stalled-0")
		expect(keeperRetry, 2, "stalled-0")
		image = imagetest.With(image, &metadata.RemoveTopicRecord{TopicID: stalled})
		expect(keeperRetry, 3, "")
		expect(keeperRetry, 3, "")
	})
}

func TestErasureIsNeitherAppliedNorConfirmedBeforeItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		h.o.Config.BackupIntervalMillis, h.o.Config.BackupKeepMillis = time.Minute.Milliseconds(), 24*time.Hour.Milliseconds()
		h.points.o.Own = storetest.NewMemory(time.Now)
		h.points.collectAt.Store(int64(ident.Never)) // A collection could overtake a draft.
		erasure := marks.Erasure{Topic: "t", BeforeMs: time.Now().Add(4 * time.Minute).UnixMilli()}
		entry := marks.Backup{Erasures: []marks.Erasure{erasure}}.ChangesFrom(marks.Backup{}).Request().Resources[0]
		image := imagetest.With(metadata.Empty(), &metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)})
		image = imagetest.With(image, &metadata.ConfigRecord{
			ResourceType: metadata.ResourceBroker, ResourceName: entry.ResourceName, Name: entry.Configs[0].Name, Value: entry.Configs[0].Value,
		})

		for range 10 {
			nowMs := h.o.Clock.WallMillis()
			h.points.maintain(t.Context(), &observedImage{Image: image, atMs: nowMs, at: h.o.Clock.Now()})
			synctest.Wait()
			_, confirmed := h.points.report(image).Erased["t"]
			if confirmed != (nowMs > erasure.BeforeMs) {
				t.Fatalf("%d ms after the erasure's time, confirmed is %t", nowMs-erasure.BeforeMs, confirmed)
			}
			for _, p := range h.points.catalog.Points {
				if erased := h.points.catalog.Erases(p, "t"); erased != (confirmed && p.BeganAtMs <= erasure.BeforeMs) {
					t.Fatalf("confirmed is %t, and erased is %t for %+v", confirmed, erased, p)
				}
			}
			virtualtime.Sleep(30 * time.Second)
		}
	})
}
