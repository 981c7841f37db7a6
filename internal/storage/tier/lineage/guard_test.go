package lineage

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start returns the guard of one of 2 brokers, at offset 100 of a term that began at offset 50.
func start(t *testing.T, store objstore.Store, id ident.NodeID, startedAtMs int64) *Guard {
	delta := metadata.NewDelta(metadata.Empty())
	records := marks.BeginTerm(metadata.Empty(), marks.Term{Offset: 50, StartedAtMs: startedAtMs})
	for broker := range ident.NodeID(2) {
		records = append(records, &metadata.RegisterBrokerRecord{
			BrokerID: broker, BrokerEpoch: 60 + int64(broker), IncarnationID: ident.UUID{byte(startedAtMs), byte(broker)},
		})
	}
	for _, record := range records {
		must(t, delta.Replay(record))
	}
	image := delta.Image(100, 1)
	return New(Options{
		NodeID: id, Directory: ident.UUID{1, byte(id)}, Volume: OpenVolume(vfs.NewMem(), "/"), Store: store,
		Logger: slog.New(slog.DiscardHandler), Now: func() ident.Instant { return 0 },
		Image: func() *metadata.Image { return image },
	})
}

func expectAhead(t *testing.T, g *Guard, keeper bool) (consent string) {
	t.Helper()
	err := g.Check(t.Context(), keeper)
	ahead, ok := errors.AsType[*AheadError](err)
	if !ok || !g.Forked() {
		t.Fatalf("broker %d got %v; forked: %t", g.o.NodeID, err, g.Forked())
	}
	return ahead.consentKey
}

func TestOneConsentReleasesAllBrokersOnceTheKeeperHasActed(t *testing.T) {
	ctx, store := t.Context(), storetest.NewMemory(time.Now)
	newer := start(t, store, 1, 1)
	must(t, errors.Join(newer.Check(ctx, false), newer.Marking().Create(ctx, "any", nil)))

	keeper, other := start(t, store, 0, 2), start(t, store, 1, 2)
	must(t, store.Create(ctx, consentDir+"guessed", nil))
	expectAhead(t, keeper, true)
	must(t, store.Create(ctx, expectAhead(t, other, false), nil))
	expectAhead(t, other, false)
	must(t, errors.Join(keeper.Check(ctx, true), keeper.Mark(ctx), other.Check(ctx, false)))
	if keeper.Forked() || other.Forked() {
		t.Error("the discarded metadata still counts as newer")
	}

	expectAhead(t, start(t, store, 0, 3), true)
}

func TestUnknownTopicInABucketWithOnlyManifests(t *testing.T) {
	for name, test := range map[string]struct {
		existedAt   ident.Offset
		writtenAtMs int64
		ahead       bool
	}{
		"deleted before the upgrade": {40, 500, false},
		"deleted during the upgrade": {70, 1500, false},
		"created after the snapshot": {70, 500, true},
	} {
		store := storetest.NewMemory(func() time.Time { return time.UnixMilli(test.writtenAtMs) })
		key := layout.PartitionDir(ident.TopicPartition{Topic: ident.UUID{7}}) + layout.ManifestKey(1)
		must(t, store.Create(t.Context(), key, (&layout.Manifest{MetadataOffset: test.existedAt}).Encode()))
		if err := start(t, store, 0, 1000).Check(t.Context(), true); (err != nil) != test.ahead {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestFullStoreCanBeFreed(t *testing.T) {
	ctx, store := t.Context(), storetest.NewMemory(time.Now)
	g := start(t, store, 0, 1)
	must(t, errors.Join(g.Check(ctx, true), store.Create(ctx, "garbage", nil)))
	store.Intercept = func(op storetest.Op, _ string, do func() error) error {
		if op == storetest.OpPut {
			return errors.New("quota exceeded")
		}
		return do()
	}
	must(t, g.Marking().Delete(ctx, "garbage"))
}

func TestWriteOnceBucketGetsNumberedMarkers(t *testing.T) {
	ctx, store := t.Context(), storetest.NewMemory(time.Now)
	store.Intercept = store.WriteOnce
	must(t, errors.Join(store.Create(ctx, markerDir+"0", nil), store.Create(ctx, markerDir+"0.0", nil)))
	newer := start(t, store, 0, 1)
	must(t, errors.Join(newer.Check(ctx, true), newer.Marking().Create(ctx, "any", nil)))

	older := start(t, store, 0, 2)
	must(t, store.Create(ctx, expectAhead(t, older, true), nil))
	store.Intercept = nil
	must(t, older.Check(ctx, true))
	if keys, _ := objstore.Keys(ctx, store, markerDir+"0."); len(keys) > 0 {
		t.Errorf("the discarded markers %v remain", keys)
	}
}
