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

func TestKeeperWithoutTheQuorumCreatesNoPoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		h.o.Config.BackupIntervalMillis, h.o.Config.BackupKeepMillis = 1000, time.Hour.Milliseconds()
		delta := metadata.NewDelta(metadata.Empty())
		h.must(delta.Replay(&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)}))
		h.points.o.Own = h.store
		image := &observedImage{Image: delta.Image(1, 1), offset: 1, atMs: h.o.Clock.WallMillis()}
		virtualtime.Sleep(2 * maxImageAge)
		if h.points.maintain(t.Context(), image); h.points.report(image.Image) != nil {
			t.Fatalf("got %+v from outdated metadata", h.points.report(image.Image))
		}
		image.atMs = h.o.Clock.WallMillis()
		h.points.maintain(t.Context(), image)
		if report := h.points.report(image.Image); report == nil || report.Count != 1 {
			t.Errorf("got %+v from current metadata", report)
		}
	})
}
