package log

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// Open opens the log in dir, or makes one. Unless Config.CleanShutdown reports that it was closed, it is recovered:
// segments from the recovery point on are read and checked, what a crash has torn is cut off at the end, indexes,
// leader epochs and producer state are made again, and the result is synced. What is damaged in another way, and what
// is missing before the recovery point, stays as it is and is noted: see Damage. Recovery says what was found.
//
// An error wraps ErrCorrupt when the log's content is at fault and not the disk.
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
		store: &l.store, producers: l.producers, compactor: &l.compactor, gaps: &l.gaps, corruption: &l.corruption,
		replayer: &l.replayer, report: rec, exchanged: exchanged, unindexed: map[*segment]bool{},
	}
	err := r.run(discarded)
	if err == nil {
		err = l.perform(r.remaining)
	}
	if err == nil {
		err = r.markIndexed()
	}
	if err != nil {
		for _, s := range l.segments {
			s.drop()
		}
		l.producers.ReleaseBudget()
	}
	return r.exchanged, err
}

func (l *Log) perform(step finalStep) (err error) {
	switch step {
	case stepNone:
	case stepFlush:
		_, err = l.Flush()
	case stepWriteEpochs:
		err = l.writeEpochs()
	case stepEmpty:
		err = l.TruncateFully(l.start)
	}
	return err
}
