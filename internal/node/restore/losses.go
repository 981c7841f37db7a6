package restore

import (
	"context"
	"errors"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

// recordLosses records what a backup is known to lack before its import begins: newer metadata that is corrupt, erased
// topics, and the holes that the source has from its own restore.
func (i *Importer) recordLosses(ctx context.Context, backup state) error {
	if backup.Outdated {
		loss := marks.Loss{Kind: marks.LostMetadata, AfterSeconds: backup.AtMs / 1000}
		if err := i.options.RecordLoss(ctx, loss); err != nil {
			return err
		}
	}
	for _, topic := range backup.erased {
		if err := i.options.RecordLoss(ctx, marks.Loss{Kind: marks.ErasedTopic, Name: topic}); err != nil {
			return err
		}
	}
	inherited := marks.Losses(backup.Image)
	full := len(inherited) >= marks.MaxLosses // It must stay full, because it stands for unlisted holes.
	for _, loss := range inherited {
		remains, err := backup.holeRemains(ctx, loss)
		if err == nil && (remains || full) {
			err = i.options.RecordLoss(ctx, loss)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// holeRemains reports whether the source has neither deleted a hole nor copied it again.
func (s state) holeRemains(ctx context.Context, loss marks.Loss) (bool, error) {
	image := s.Image
	topic, exists := image.TopicByID(loss.Topic)
	if !exists {
		return false, nil
	}
	seededAtMs := mirrorlink.Of(image, topic.Name).SeededAtMs
	switch {
	case loss.Kind == marks.LostPartition && seededAtMs == 0: // A Mirror copies an empty partition again.
		loss.Below = 1 // It began again at offset 0, so the lost records are older than any that it has deleted since.
	case loss.Kind != marks.LostOffsets, seededAtMs > marks.SourceOf(image, topic.Name).AtMs:
		return false, nil
	}
	manifest, _, err := archive.Latest(ctx, s.partitions.Partition(ident.TopicPartition{Topic: topic.ID, Index: loss.Partition}))
	if err != nil && !errors.Is(err, layout.ErrInvalid) {
		return false, err
	}
	return manifest == nil || manifest.Start < loss.Below, nil
}
