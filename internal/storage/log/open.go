package log

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Open opens or creates the log in dir. Without Config.CleanShutdown, it recovers the log: it verifies the segments
// from the recovery point on, truncates a torn write at the end, rebuilds the indexes, leader epochs and producer
// state, and syncs the result. Other corruption, and records that are missing below the recovery point, are recorded:
// see Damage and Repair. Recovery lists the findings.
//
// An error wraps ErrCorrupt if the cause is the log's content rather than the disk.
func Open(fsys vfs.FS, dir string, cfg Config) (*Log, Recovery, error) {
	var rec Recovery
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, rec, fmt.Errorf("open log %s: %w", dir, err)
	}
	l := assemble(fsys, dir, cfg)
	exchanged, err := l.open(0, nil, &rec)
	if cause := err; errors.Is(cause, errEpochsWrong) {
		rec.note("rebuilding leader epochs from the batches: %v", err)
		if err = fsys.Remove(filepath.Join(dir, EpochCheckpointFile)); err == nil {
			wrong, _ := errors.AsType[laterEpochsWrongError](cause)
			l = assemble(fsys, dir, cfg)
			_, err = l.open(exchanged, wrong.table, &rec)
		}
	}
	if err != nil {
		return nil, rec, fmt.Errorf("open log %s: %w", dir, err)
	}
	if err := l.settle(); err != nil {
		return nil, rec, errors.Join(fmt.Errorf("open log %s: %w", dir, err), l.Close())
	}
	return l, rec, nil
}

// open makes one attempt to recover the log. It takes and returns recovery.exchanged, because an attempt renames the
// files that show it. discarded, which may be nil, has an earlier attempt's leader epochs for weighStart.
func (l *Log) open(exchanged ident.Offset, discarded *epoch.Table, rec *Recovery) (ident.Offset, error) {
	r := recovery{
		store: &l.store, compactor: &l.compactor, gaps: &l.gaps, corruption: &l.corruption,
		replayer: &l.replayer, report: rec, exchanged: exchanged, unindexed: map[*segment]bool{},
	}
	err := r.run(discarded)
	if err == nil {
		err = l.perform(r.remaining)
	}
	if err == nil {
		err = r.markIndexed()
	}
	if err == nil {
		err = l.resumeDeletion()
	}
	if err != nil {
		for _, s := range l.segments {
			s.drop()
		}
		l.producers.ReleaseBudget()
	}
	return r.exchanged, err
}

// resumeDeletion applies a log start that was decided but not checkpointed. A crash can have taken the records up to it.
func (l *Log) resumeDeletion() error {
	if err := l.SetStartOffset(min(l.decided.offset, l.EndOffset())); err != nil {
		return err
	}
	return l.decideStart(l.start)
}

func (l *Log) perform(step finalStep) (err error) {
	switch step {
	case stepNone:
	case stepFlush:
		_, err = l.Flush()
	case stepWriteEpochs:
		err = l.leaderEpochs.checkpoint()
	case stepEmpty:
		err = l.TruncateFully(l.start)
	}
	return err
}
