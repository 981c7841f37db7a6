package tiering

import (
	"context"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

// recordLoss must succeed before a restore continues without some records. Neither a crash or election, nor a report
// of this broker, nor a restore of this cluster's backup can then show the progress without the loss.
func (s *Service) recordLoss(ctx context.Context, loss marks.Loss) error {
	if err := s.o.RecordLoss(ctx, loss); err != nil {
		return err
	}
	for !loss.CoveredBy(s.image.Load().Image) {
		if !s.pause(pollInterval / 20) {
			return s.ctx.Err()
		}
	}
	image := s.image.Load()
	if s.o.Config.BackupIntervalMillis == 0 || marks.AwaitsImport(image.Image, true) {
		return nil // The first backup of the metadata is yet to come.
	}
	return points.UploadMetadata(ctx, s.o.Own, image.Image, s.o.ClusterID, image.atMs)
}

// lossOf describes a range that the restore of a partition has skipped.
func lossOf(topic string, id ident.TopicPartition, skipped layout.Range) marks.Loss {
	loss := marks.Loss{Kind: marks.LostPartition, Topic: id.Topic, Name: topic, Partition: id.Index}
	if !archive.IsWholePartition(skipped) {
		loss.Kind, loss.From, loss.Below = marks.LostOffsets, skipped.From, skipped.Below
	}
	return loss
}
