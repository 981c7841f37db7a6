package tiering

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/ident"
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
