package restore

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestNewerBackupLimitsAccessUntilItIsDiscarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, store := &fixture{t: t}, storetest.NewMemory(time.Now)
		history := func(startedAtMs int64) *metadata.Image {
			delta := metadata.NewDelta(f.image(100, 0))
			f.must(delta.Replay(marks.BeginTerm(metadata.Empty(), marks.Term{Offset: 50, StartedAtMs: startedAtMs})[0]))
			return delta.Image(100, 1)
		}
		own := history(2)
		f.must(points.UploadMetadata(t.Context(), store, history(1), ident.UUID{}, 1))
		var joined, checked, ahead atomic.Bool
		var state atomic.Value
		state.Store("waiting")
		go Superseded{
			Logger: slog.New(slog.DiscardHandler), Own: store, Image: func() *metadata.Image { return own }, Joined: joined.Load,
			Ahead: func() (bool, bool) { return ahead.Load(), checked.Load() },
			Limit: func(later *metadata.Image) {
				state.Store(map[bool]string{true: "open", false: "limited"}[later == nil])
			},
		}.Run(t.Context())
		expect := func(after time.Duration, want, when string) {
			t.Helper()
			if virtualtime.Sleep(after); state.Load() != want {
				t.Fatalf("%s: access is %s, want %s", when, state.Load(), want)
			}
		}

		expect(time.Minute, "waiting", "before the broker has joined")
		joined.Store(true)
		expect(bucketPatience/2, "waiting", "during the first check")
		expect(bucketPatience, "open", "with a store that does not respond")
		ahead.Store(true)
		checked.Store(true)
		expect(time.Minute, "limited", "with a newer backup")
		ahead.Store(false)
		expect(time.Minute, "open", "once the newer state is discarded")
	})
}

func TestNewerMetadataWithoutAReadableBackupConfirmsNoAccess(t *testing.T) {
	for name, spoil := range map[string]func(*fixture, *storetest.Memory){
		"no backup":          func(f *fixture, s *storetest.Memory) { f.must(points.ClearMetadata(t.Context(), s)) },
		"the newest corrupt": func(_ *fixture, s *storetest.Memory) { s.Corrupt(slices.Max(s.Keys()), 50) },
		"reads fail":         func(_ *fixture, s *storetest.Memory) { s.Intercept = fail(objstore.ErrDenied) },
	} {
		synctest.Test(t, func(t *testing.T) {
			f, store := &fixture{t: t}, storetest.NewMemory(time.Now)
			own := f.image(100, 0)
			f.must(points.UploadMetadata(t.Context(), store, own, ident.UUID{}, 1))
			f.must(points.UploadMetadata(t.Context(), store, f.image(200, 0), ident.UUID{}, 2))
			spoil(f, store)
			var limit atomic.Pointer[metadata.Image]
			go Superseded{
				Logger: slog.New(slog.DiscardHandler), Own: store, Image: func() *metadata.Image { return own },
				Ahead: func() (bool, bool) { return true, true }, Limit: limit.Store,
			}.Run(t.Context())
			virtualtime.Sleep(time.Minute)
			if later := limit.Load(); later == nil || len(slices.Collect(later.Brokers())) > 0 {
				t.Errorf("%s: access is not limited to that of empty metadata", name)
			}
		})
	}
}
