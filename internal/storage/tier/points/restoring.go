package points

import (
	"context"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Restoring has the partitions that a draft could not pin, because they still needed the source of a restore.
type Restoring struct {
	store      objstore.Store
	partitions []ident.TopicPartition
}

// Restoring returns nil if the draft has met no such partition.
func (d *Draft) Restoring() *Restoring {
	r := &Restoring{store: d.keeper.Store}
	for _, s := range d.pending {
		if s.restoring {
			r.partitions = append(r.partitions, ident.TopicPartition{Topic: s.topic.ID, Index: s.index})
		}
	}
	if len(r.partitions) == 0 {
		return nil
	}
	return r
}

// Ended reports whether all of the partitions are restored or deleted. It stops at the first that is neither, and forgets
// those before it, so that polling reads 1 manifest for each call and 1 for each partition. It reads none for a marked topic.
func (r *Restoring) Ended(ctx context.Context, image *metadata.Image) (bool, error) {
	for ; len(r.partitions) > 0; r.partitions = r.partitions[1:] {
		id := r.partitions[0]
		topic, exists := image.TopicByID(id.Topic)
		if !exists {
			continue
		}
		if _, marked := marks.RestoreOf(image, topic.Name); marked {
			return false, nil
		}
		if m, _, err := archive.Latest(ctx, partitionStore(r.store, id)); err != nil || m != nil && borrows(m) {
			return false, err
		}
	}
	return true, nil
}

// borrows reports whether a tiered partition still reads records from the source of its restore.
func borrows(m *layout.Manifest) bool { return m.BorrowedBelow > m.Start }
