package restore

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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
		expect(time.Minute, "limited", "after a check that failed")
		f.must(points.UploadMetadata(t.Context(), store, own, ident.UUID{}, 2))
		expect(time.Minute, "open", "once the backup is of the older state")
	})
}
