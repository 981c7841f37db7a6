package log

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// recovery loads a directory into the parts of a new log, and repairs what a crash has left. It exists only during
// Open, before any other goroutine knows the log. The caller calls run, performs the remaining step, and calls
// markIndexed.
type recovery struct {
	*store
	compactor  *compactor
	gaps       *gapRules
	corruption *corruption
	replayer   *replayer
	report     *Recovery

	// weighRecoveryPoint sets these 3 offsets.
	scanPoint ident.Offset // the stored records below it are flushed
	reached   ident.Offset // the log once extended to it
	closedAt  ident.Offset // the log was closed there, or noOffset if that is unknown
	// exchanged is the end of the compacted segments that finishSwaps has installed. They were synced before the crash.
	exchanged ident.Offset
	// spliced exists if a crash has interrupted a repair.
	spliced offsetMark

	unindexed map[*segment]bool // segments that were found without an offset index
	reindexed []*segment        // those of them whose abort index is rebuilt for that reason
	indexAll  bool              // Config.IndexAborts is being carried out

	remaining finalStep
}

// finalStep is an ordinary operation of the log that completes a recovery.
type finalStep uint8

const (
	stepNone finalStep = iota
	stepFlush
	stepWriteEpochs
	stepEmpty // restart the log at its start offset
)

// run loads and repairs the log. It returns errEpochsWrong if Open must start over without the file of leader epochs.
func (r *recovery) run(discarded *epoch.Table) error {
	if err := makeDir(r.fsys, r.dir); err != nil {
		return err
	}
	unused, err := r.list()
	if err != nil {
		return err
	}
	if unused && r.cfg.RecoveryPoint == 0 && r.cfg.StartOffset == 0 && !r.cfg.StopOnCorruption {
		return r.create()
	}
	if err := r.gaps.load(); err != nil {
		return err
	}
	if err := r.compactor.readTombstoneMarks(r.gaps.recorded, r.report); err != nil {
		return err
	}
	known, err := r.corruption.load(r.report)
	if err != nil {
		return err
	}
	if len(r.segments) == 0 {
		return r.openEmpty()
	}
	table, err := ReadEpochCheckpoint(r.fsys, r.dir)
	if errors.Is(err, ErrCorrupt) {
		r.report.note("rebuilding leader epochs from the batches: %v", err)
		table, err = nil, nil
	}
	if err != nil {
		return err
	}
	if err := r.setOutdatedCopiesAside(); err != nil {
		return err
	}
	if err := r.noteMissingHead(table); err != nil {
		return err
	}
	r.start = r.cfg.StartOffset // for the checks of the batches; finish verifies it
	if r.misreadDeletedEpochs(known, table) {
		if err := r.undoMisreading(); err != nil {
			return err
		}
		table = nil
	}
	clean, since := false, changeUnknown
	if r.cfg.CleanShutdown {
		if clean, err = r.loadClean(); err != nil {
			return err
		}
	}
	r.weighRecoveryPoint(clean)
	scanFrom := len(r.segments)
	if !clean {
		scanFrom = r.firstToScan()
	} else if since, err = r.compareWithClose(table); err != nil {
		return err
	}
	r.epochs = &epoch.Table{}
	if err := r.checkUnscanned(known, scanFrom, since != changeUnknown && r.gaps.surveyed()); err != nil {
		return err
	}
	// While a batch is in dispute, Close may have written the checksum of a wrong table.
	if table != nil && scanFrom > 0 && (since != nothingChanged || len(known) > 0) {
		flushed := max(r.scanPoint, r.segments[scanFrom-1].next)
		check := epochCheck{
			corruption: r.corruption, table: table, segments: r.segments[:scanFrom],
			flushed: flushed, changed: since == epochsChanged,
		}
		if err := check.run(); err != nil {
			return err
		}
	}
	if err := r.loadEpochs(table, scanFrom); err != nil {
		return err
	}
	if clean {
		err = r.sealCorruptTail()
	} else {
		err = r.recover(scanFrom, table)
	}
	if err != nil {
		return err
	}
	if err := r.finish(clean, cmp.Or(table, discarded)); err != nil || table != nil && !r.mayLackEpochs(table) {
		return err
	}
	return r.corruption.guessEpochs()
}

// create begins a log that has never had a record. The segment's name must be durable, or a crash would look like its
// removal. The empty file has no earlier content to void, so its own sync waits for the first flush.
func (r *recovery) create() error {
	s := r.newActive(0)
	if err := s.create(); err != nil {
		return err
	}
	s.dirty = true
	r.segments = []*segment{s}
	r.epochs = &epoch.Table{}
	r.publish(true)
	return r.fsys.SyncDir(r.dir)
}

func (r *recovery) openEmpty() error {
	if err := r.producers.RemoveSnapshotsAbove(-1); err != nil {
		return err
	}
	s := r.newActive(r.cfg.StartOffset)
	if err := s.create(); err != nil {
		return err
	}
	if err := s.file().Sync(); err != nil {
		return err
	}
	r.segments = []*segment{s}
	r.start = r.cfg.StartOffset
	r.durable = r.cfg.StartOffset
	r.epochs = &epoch.Table{}
	if point := r.cfg.RecoveryPoint; point > r.start && !r.cfg.StopOnCorruption {
		// TruncateFully would have lowered the recovery point first.
		cause := fmt.Errorf("the log was flushed up to offset %d, but all its segments are missing", point)
		s.setDamage([]bad{{0, 0, r.start, point, cause}})
		r.report.note("all segments are missing, although offsets %d to %d were flushed", r.start, point)
		if err := r.sealCorruptTail(); err != nil {
			return err
		}
		if err := r.active().file().Sync(); err != nil {
			return err
		}
	}
	r.flushed.Store(int64(r.active().next))
	r.publish(true)
	if err := errors.Join(r.corruption.guessEpochs(), r.replayer.noteSkipped(r.start, r.active().next)); err != nil {
		return err
	}
	// The file may describe a log that was truncated away.
	if _, err := r.fsys.Stat(filepath.Join(r.dir, EpochCheckpointFile)); err == nil {
		r.report.note("leader epochs without a log were removed")
		r.remaining = stepWriteEpochs
		return nil
	}
	return r.fsys.SyncDir(r.dir)
}

// finish rebuilds the state that is derived from the batches, and requests a flush if any of it is not durable.
func (r *recovery) finish(clean bool, table *epoch.Table) error {
	end := r.active().next
	r.start = r.weighStart(table)
	r.durable = r.start
	r.flushed.Store(int64(end))
	r.compactor.advance(min(r.cfg.CleanOffset, end))
	if r.cfg.RecoveryPoint > end || r.cfg.StartOffset > r.start {
		if err := r.lower(end, r.start); err != nil {
			return err
		}
	}
	r.publish(true)
	if err := r.gaps.endSurvey(); err != nil {
		return err
	}
	if r.gaps.seen {
		if err := r.gaps.record(); err != nil { // Apache Kafka does not create the file
			return err
		}
	}
	if r.start > end { // of a metadata log alone
		r.report.note("log end offset %d is below log start offset %d; emptying the log", end, r.start)
		r.remaining = stepEmpty
		return nil
	}
	if r.epochs.TruncateFromEnd(end) {
		r.epochsDirty = true
	}
	if _, ok := r.epochs.EpochAt(r.start); !ok && r.start < end {
		// The table drops the epochs below the start immediately, but the start is checkpointed later. A crash between
		// the two brings records back whose epochs are forgotten.
		if err := r.rebuildEpochs(r.segments); err != nil {
			return err
		}
	}
	if r.epochs.TruncateFromStart(r.start) {
		r.epochsDirty = true
	}
	if err := r.producers.RemoveSnapshotsAbove(end); err != nil {
		return err
	}
	if err := r.loadAbortIndexes(clean); err != nil {
		return err
	}
	if err := r.corruption.examineAnd(r.replay); err != nil {
		return err
	}
	if !clean {
		if err := r.recoverSnapshots(); err != nil {
			return err
		}
	}
	if err := r.corruption.save(); err != nil {
		return err
	}
	for _, d := range r.corruptRanges() {
		r.report.note("%s", d)
	}
	if err := r.producers.RemoveStraySnapshots(r.isBase); err != nil {
		return err
	}
	r.producers.Recovered(end)
	if !clean || r.epochsDirty || r.dirDirty {
		// What was read may be only in the page cache. It must be durable before it counts as flushed.
		r.epochsDirty = r.epochsDirty && !r.epochsStored()
		r.dirDirty = true
		r.remaining = stepFlush
	}
	return nil
}

func (r *recovery) replay() error {
	if r.spliced.exists {
		return r.replayer.rebuildSpliced(&r.spliced, r.report)
	}
	return r.replayer.rebuild(r.report)
}
