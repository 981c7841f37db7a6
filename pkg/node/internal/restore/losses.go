package restore

import (
	"context"
	"errors"
	"time"

	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/kafka/restoremark"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/internal/tier/archive"
	"github.com/highwater-io/highwater/internal/tier/layout"
	"github.com/highwater-io/highwater/internal/tier/metabackup"
	"github.com/highwater-io/highwater/internal/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// recordLosses records what a backup is known to lack before its import begins: newer metadata that is corrupt, and the
// holes that the source has from its own restore.
func (i *Importer) recordLosses(ctx context.Context, backup metabackup.Backup) error {
	if backup.Outdated {
		at := time.UnixMilli(backup.AtMs).UTC().Format(time.RFC3339)
		if err := i.options.RecordLoss(ctx, restoremark.Loss{Text: "the changes of the metadata after " + at}); err != nil {
			return err
		}
	}
	inherited := restoremark.Losses(backup.Image)
	full := len(inherited) >= restoremark.MaxLosses // It must stay full, because it stands for unlisted holes.
	for _, loss := range inherited {
		remains, err := i.holeRemains(ctx, backup.Image, loss)
		if err == nil && (remains || full) {
			err = i.options.RecordLoss(ctx, loss)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// holeRemains reports whether the source, whose metadata is image, has neither deleted a hole nor copied it again.
func (i *Importer) holeRemains(ctx context.Context, image *metadata.Image, loss restoremark.Loss) (bool, error) {
	earlier, _ := restoremark.Imported(image)
	index, hole, isHole := nodeapi.ParseRestoreLoss(loss.Text)
	topic, exists := image.TopicByID(loss.Topic)
	if !isHole || !exists || mirrorlink.Of(image, topic.Name).SeededAtMs > earlier.AtMs {
		return false, nil
	}
	dir := layout.PartitionDir(ident.TopicPartition{Topic: topic.ID, Index: index})
	manifest, _, err := archive.Latest(ctx, objstore.WithPrefix(i.options.Source, dir))
	if err != nil && !errors.Is(err, layout.ErrInvalid) {
		return false, err
	}
	return manifest == nil || manifest.Start < hole.To, nil
}
