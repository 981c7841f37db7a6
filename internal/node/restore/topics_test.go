package restore

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

func TestWithoutATimeTheCurrentBackupPrevailsOncePointsHaveStopped(t *testing.T) {
	f, store, now := &fixture{t: t}, storetest.NewMemory(time.Now), time.Now().UnixMilli()
	manifest := layout.PartitionDir(ident.TopicPartition{Topic: ident.UUID{0: 1}}) + layout.ManifestKey(1)
	f.must(store.Create(t.Context(), manifest, (&layout.Manifest{Sweep: 1}).Encode()))
	keeper := points.Keeper{Store: store, Keep: time.Hour}
	draft, err := keeper.Begin(t.Context(), points.MetadataBackup{Image: f.image(1, 1), AtMs: now})
	f.must(err)
	_, err = draft.Pin(t.Context())
	f.must(err)
	_, err = draft.Commit(t.Context(), now)
	f.must(err)
	f.must(points.UploadMetadata(t.Context(), store, f.image(2, 1), ident.UUID{}, now+5000))
	for _, keep := range []time.Duration{time.Hour, 0} {
		keeper.Keep = keep
		_, err = keeper.Retire(t.Context(), now+5000, nil, nil)
		f.must(err)
		s, err := stateWith(t.Context(), store, marks.TopicSource{Topic: "t0"})
		if err != nil || (s.source.Point != "") != (keep > 0) {
			t.Errorf("with keep %s: got %+v, %v", keep, s.source, err)
		}
	}
}
