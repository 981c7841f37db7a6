package log

import (
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// leaderEpochs is Kafka's leader epoch cache (KIP-101). It decides when a change of the store's table must reach
// leader-epoch-checkpoint before the next flush. The owner's lock guards it.
//
// Invariant: the file never lists a higher epoch than that of a later batch in the log.
type leaderEpochs struct {
	*store
	compactor *compactor
	flusher   *flusher

	droppedEpoch ident.Epoch // the highest epoch that the file may list although it was dropped, or 0
}

// LatestEpoch is the last leader epoch, ident.UnknownEpoch when there is none.
func (le *leaderEpochs) LatestEpoch() ident.Epoch {
	e, _ := le.epochs.Latest()
	return e
}

// EpochEndOffset returns the largest epoch that is not above e, and where it ends; see epoch.Table.EndOffsetFor.
func (le *leaderEpochs) EpochEndOffset(e ident.Epoch) (ident.Epoch, ident.Offset, bool) {
	return le.epochs.EndOffsetFor(e, le.active().next)
}

// EpochAt returns the leader epoch in which the record at offset o was written.
func (le *leaderEpochs) EpochAt(o ident.Offset) (ident.Epoch, bool) { return le.epochs.EpochAt(o) }

// Epochs returns all leader epochs and where they start.
func (le *leaderEpochs) Epochs() []epoch.Entry { return le.epochs.Entries() }

// AssignEpoch records that leader epoch e starts at the log's end. A new leader calls it before it writes, or
// back-to-back elections would hide an epoch (KAFKA-7415). It is durable with the next flush, but a restart drops an
// epoch that has no records.
func (le *leaderEpochs) AssignEpoch(e ident.Epoch) error {
	if le.err != nil {
		return le.err
	}
	if latest, ok := le.epochs.Latest(); ok && e < latest {
		// Entries that only corrupt batches vouch for may have a wrong digit. Their offsets go to the new epoch,
		// because extending the previous one would hide a follower's divergence. Followers keep their copies of those
		// batches: they truncate nothing below their leader's corruption.
		_, from, _ := le.EpochEndOffset(e)
		if d := le.corruptRanges(); len(d) == 0 || d[len(d)-1].From > from || d[len(d)-1].To < le.active().next {
			return fmt.Errorf("log %s: leader epoch %d after %d", le.dir, e, latest)
		}
		le.epochs.TruncateFromEnd(from)
		le.epochs.Assign(e, from)
		le.epochsChanged()
		le.droppedEpoch = max(le.droppedEpoch, latest)
	}
	if le.epochs.Assign(e, le.active().next) {
		le.epochsChanged()
	}
	return le.compactor.lead()
}

// dropEmpty removes the leader epochs that start at the log's end. The checkpoint file can wait for the next
// flush, because recovery drops such epochs too. A former leader does this for every idle partition, and syncing each
// file would stall its replication of the busy ones (KAFKA-15046).
func (le *leaderEpochs) dropEmpty(end ident.Offset) {
	latest := le.LatestEpoch()
	if le.epochs.TruncateFromEnd(end) {
		le.epochsChanged()
		le.droppedEpoch = max(le.droppedEpoch, latest)
	}
}

// admit prepares for appending records of epoch e. If the file may still list a higher epoch that was dropped, it
// is rewritten first: after a crash, recovery would take those records for corrupt.
func (le *leaderEpochs) admit(e ident.Epoch) error {
	if e < 0 || e >= le.droppedEpoch {
		return nil
	}
	return le.checkpoint()
}

// checkpoint durably writes the table.
func (le *leaderEpochs) checkpoint() error {
	le.droppedEpoch = 0
	return le.flusher.writeEpochs()
}

// acceptLower accepts a leader epoch below the latest. A replica assigns only a higher one when it is elected, so the
// latest has a wrong digit.
func (le *leaderEpochs) acceptLower(epoch ident.Epoch) error {
	if latest, ok := le.epochs.Latest(); ok && epoch < latest {
		return le.AssignEpoch(epoch)
	}
	return nil
}

// replaceBetween durably makes the table list other entries for the offsets from one up to another.
func (le *leaderEpochs) replaceBetween(from, below ident.Offset, entries []epoch.Entry) error {
	old := le.epochs.Entries()
	table, _ := epoch.New(old) // the entries of a table are valid
	table.TruncateFromEnd(max(from, le.start))
	for _, e := range entries {
		table.Assign(e.Epoch, max(e.Start, le.start))
	}
	for i, e := range old {
		continues := e.Start >= below || below < le.active().next && (i+1 == len(old) || old[i+1].Start > below)
		if latest, _ := table.Latest(); continues && e.Epoch > latest {
			table.Assign(e.Epoch, max(e.Start, below))
		}
	}
	if slices.Equal(old, table.Entries()) {
		return nil
	}
	le.epochs = table
	le.epochsChanged()
	return le.checkpoint()
}
