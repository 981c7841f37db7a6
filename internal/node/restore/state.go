package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

// state is the current backup of a cluster, or one of its restore points.
type state struct {
	points.MetadataBackup
	source     marks.RestoreSource
	partitions *points.Source
	// erased names the topics that were removed from the image.
	erased []string
}

func newState(store objstore.Store, backup points.MetadataBackup, point points.Point) state {
	offset, _ := backup.Image.Position()
	return state{
		MetadataBackup: backup, partitions: points.NewSource(store, point.ID),
		source: marks.RestoreSource{
			ClusterID: backup.ClusterID.String(), AtMs: backup.AtMs, Offset: offset, Point: point.ID, PointAtMs: point.AtMs,
			RecoveryPointMs: marks.BackupOf(backup.Image).RecoveryPointMs,
		},
	}
}

// deletions covers the topics that were in their grace period, which a restore of the cluster omits.
func (s state) deletions() marks.Deletions {
	deleted := slices.DeleteFunc(deletedtopic.All(s.Image), func(t deletedtopic.Topic) bool { return slices.Contains(s.erased, t.Name) })
	if len(deleted) == 0 {
		return marks.Deletions{}
	}
	last := deleted[len(deleted)-1]
	return marks.Deletions{Count: len(deleted), Last: last.Name, LastAtMs: last.DeletedAtMs}
}

func currentState(ctx context.Context, store objstore.Store) (state, error) {
	backup, err := points.LatestMetadata(ctx, store)
	if err != nil {
		return state{}, err
	}
	return newState(store, backup, points.Point{}), nil
}

// stateAt returns the last restore point at or before a time.
func stateAt(ctx context.Context, store objstore.Store, atMs int64) (state, error) {
	catalog, err := points.Load(ctx, store)
	if err != nil {
		return state{}, err
	}
	point, err := catalog.At(atMs)
	if err != nil {
		return state{}, err
	}
	return stateOf(ctx, store, catalog, point)
}

func stateOf(ctx context.Context, store objstore.Store, catalog points.Catalog, point points.Point) (state, error) {
	backup, erased, err := catalog.Metadata(ctx, store, point)
	if err != nil {
		return state{}, fmt.Errorf("the restore point of %s: %w", points.FormatTime(point.AtMs), err)
	}
	s := newState(store, backup, point)
	s.erased = erased
	return s, nil
}
