package restore

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestOnlyTheHolesThatTheSourceStillHasAreInherited(t *testing.T) {
	id, deleted := ident.UUID{1}, ident.UUID{2}
	remaining := marks.Loss{Kind: marks.LostOffsets, Topic: id, Name: "t", From: 10, Below: 11}
	delta := metadata.NewDelta(metadata.Empty())
	for _, record := range []metadata.Record{
		&metadata.TopicRecord{Name: "t", TopicID: id},
		remaining.Record(),
		marks.Loss{Kind: marks.LostOffsets, Topic: id, Name: "t", From: 5, Below: 10}.Record(),
		marks.Loss{Kind: marks.LostOffsets, Topic: deleted, Name: "t", From: 20, Below: 30}.Record(),
	} {
		if err := delta.Replay(record); err != nil {
			t.Fatal(err)
		}
	}
	source := storetest.NewMemory(time.Now)
	key := layout.PartitionDir(ident.TopicPartition{Topic: id}) + layout.ManifestKey(1)
	if err := source.Create(t.Context(), key, (&layout.Manifest{Start: 10, End: 10}).Encode()); err != nil {
		t.Fatal(err)
	}
	var got []marks.Loss
	importer := New(Options{Source: source, RecordLoss: func(_ context.Context, loss marks.Loss) error {
		got = append(got, loss)
		return nil
	}})
	err := importer.recordLosses(t.Context(), newState(source, points.MetadataBackup{Image: delta.Image(1, 1)}, points.Point{}))
	if err != nil || !slices.Equal(got, []marks.Loss{remaining}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestALostPartitionIsInheritedUntilItsLogStartRises(t *testing.T) {
	id := ident.UUID{1}
	delta, source := metadata.NewDelta(metadata.Empty()), storetest.NewMemory(time.Now)
	if err := delta.Replay(&metadata.TopicRecord{Name: "t", TopicID: id}); err != nil {
		t.Fatal(err)
	}
	s := newState(source, points.MetadataBackup{Image: delta.Image(1, 1)}, points.Point{})
	for start := range ident.Offset(2) {
		key := layout.PartitionDir(ident.TopicPartition{Topic: id}) + layout.ManifestKey(int64(start)+1)
		if err := source.Create(t.Context(), key, (&layout.Manifest{Start: start, End: start}).Encode()); err != nil {
			t.Fatal(err)
		}
		remains, err := s.holeRemains(t.Context(), marks.Loss{Kind: marks.LostPartition, Topic: id, Name: "t"})
		if err != nil || remains != (start == 0) {
			t.Errorf("with the log start %d: got %t, %v", start, remains, err)
		}
	}
}
