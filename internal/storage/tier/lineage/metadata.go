package lineage

import (
	"context"
	"errors"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

func (g *Guard) checkMetadata(ctx context.Context, markers []marker, keeper bool) error {
	if forked, err := g.hasForked(ctx, markers); !forked {
		return err
	}
	g.forked.Store(true)
	const newer = "newer metadata"
	if !keeper {
		return g.ahead(newer)
	}
	if err := g.requireConsent(ctx, newer); err != nil {
		return err
	}
	return g.discardHistory(ctx, markers)
}

// hasForked compares the metadata with the newest evidence in the bucket, whose writer has compared it with the rest.
// Release 0.3.0 writes no marker, which leaves its backups of the metadata and its manifests.
func (g *Guard) hasForked(ctx context.Context, markers []marker) (bool, error) {
	marked := ident.UnknownOffset
	if len(markers) > 0 {
		newest := markers[len(markers)-1]
		if g.isForeign(newest.TermHistory) {
			return true, nil
		}
		marked = newest.Offset
	}
	if foreign, err := g.hasForeignBackup(ctx, marked); foreign || err != nil || len(markers) > 0 {
		return foreign, err
	}
	return g.hasNewerTopic(ctx)
}

func (g *Guard) isForeign(theirs marks.TermHistory) bool {
	ours := marks.TermsOf(g.o.Image())
	// A quorum recovery skips offsets without a new term. It may lose the end of the log, which the administrator has
	// accepted, but not because the survivors' volumes are old.
	recoveredBelow := slices.ContainsFunc(ours.Terms, func(t marks.Term) bool {
		return t.Offset-theirs.Offset > marks.RecoveryGap/2 && t.Offset-theirs.Offset < marks.RecoveryGap
	})
	return !ours.Agrees(theirs) || recoveredBelow && g.count > max(g.o.Volume.count, 0)
}

// hasForeignBackup ignores the backups of the metadata up to an offset.
func (g *Guard) hasForeignBackup(ctx context.Context, after ident.Offset) (bool, error) {
	backup, err := points.LatestMetadataAfter(ctx, g.o.Store, after)
	if errors.Is(err, points.ErrNoBackup) {
		return false, nil
	}
	return err == nil && g.isForeign(marks.TermsOf(backup.Image)), err
}

// hasNewerTopic looks for an unknown topic that existed at an offset which this history had not reached when its
// manifest was written. The time excludes a topic that was deleted during the rolling update.
func (g *Guard) hasNewerTopic(ctx context.Context) (bool, error) {
	topics, err := g.topics(ctx)
	image := g.o.Image()
	known := marks.TermsOf(image).Terms
	if err != nil || len(known) == 0 {
		return false, err
	}
	for _, id := range topics {
		if _, exists := image.TopicByID(id); exists {
			continue
		}
		store := objstore.WithPrefix(g.o.Store, layout.PartitionDir(ident.TopicPartition{Topic: id}))
		m, sequence, err := archive.Latest(ctx, store)
		if err != nil && !errors.Is(err, layout.ErrInvalid) {
			return false, err
		}
		if m == nil || m.MetadataOffset < known[0].Offset {
			continue
		}
		var earlier bool
		err = store.List(ctx, layout.ManifestKey(sequence), func(o objstore.Object) bool {
			earlier = o.Modified.UnixMilli() < known[0].StartedAtMs
			return false
		})
		if earlier || err != nil {
			return earlier, err
		}
	}
	return false, nil
}

// topics returns those in the bucket.
func (g *Guard) topics(ctx context.Context) (ids []ident.UUID, err error) {
	dirs, err := g.o.Store.Dirs(ctx, layout.TopicsDir)
	for _, dir := range dirs {
		if id, err := ident.ParseUUID(dir); err == nil {
			ids = append(ids, id)
		}
	}
	return ids, err
}
