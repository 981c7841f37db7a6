package tiering

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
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
