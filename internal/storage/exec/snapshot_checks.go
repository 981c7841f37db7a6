package exec

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// covered reports whether an existing snapshot makes one with this id redundant.
func (q *Quorum) covered(id metadata.SnapshotID) bool {
	if latest, ok := q.snapshots.latestWhole(); ok && id.EndOffset <= latest.EndOffset {
		return true
	}
	start := q.log.StartOffset()
	return id.EndOffset < start || id.EndOffset == start && !q.snapshots.hasDamaged(id)
}

// checkSnapshotEnd verifies that the log can be replayed from the end of a new snapshot. With a wrong epoch, the next
// start would discard the log as divergent; from the middle of a batch, no replica could resume fetching.
func (q *Quorum) checkSnapshotEnd(id metadata.SnapshotID) error {
	if highWatermark := q.node.HighWatermark(); id.EndOffset > highWatermark {
		return fmt.Errorf("it ends above the high watermark %d", highWatermark)
	}
	if q.snapshots.hasDamaged(id) {
		return nil // it replaces a snapshot with the same id, whose last batch may be trimmed
	}
	last := id.EndOffset - 1
	if epoch, ok := q.log.EpochAt(last); !ok || epoch != id.Epoch {
		return fmt.Errorf("the log has epoch %d at offset %d", epoch, last)
	}
	if id.EndOffset == q.log.EndOffset() {
		return nil
	}
	lastBatch, err := q.log.Read(last, 1, q.log.EndOffset(), true)
	if err != nil {
		return fmt.Errorf("read the batch at offset %d: %w", last, err)
	}
	defer lastBatch.Release()
	if lastBatch.Next != id.EndOffset {
		return fmt.Errorf("it ends inside a batch; the next boundary is offset %d", lastBatch.Next)
	}
	return nil
}

// checkInstall verifies a downloaded snapshot before it gets its final name, after which every start would load it.
// Errors wrap metadata.ErrSnapshot.
func (s *snapshotFiles) checkInstall(id metadata.SnapshotID, header metadata.SnapshotHeader) error {
	if latest, ok := s.latest(); ok && (id.EndOffset < latest.EndOffset || id.Epoch < latest.Epoch) {
		return fmt.Errorf("%w: %s is older than the local snapshot %s", metadata.ErrSnapshot, id, latest)
	}
	if _, err := snapshotVoters(header); err != nil {
		return fmt.Errorf("%w: %s has an invalid voter set: %w", metadata.ErrSnapshot, id, err)
	}
	return nil
}
