package log

import (
	"os"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// unfinishedSplit returns the segment that still ends with the batches of a .swap file, and their position in it. It
// returns nil if there is none, as for the result of a compaction. names are the sorted files of the directory.
func (r *recovery) unfinishedSplit(names []string, base ident.Offset) (source *segment, cut int64, err error) {
	for _, name := range names {
		if o, ok := parseFileName(name, logSuffix); ok && o < base {
			source = r.newSegment(o)
		}
	}
	if source == nil {
		return nil, 0, nil
	}
	swap, err := r.fsys.Stat(r.newSegment(base).path(logSuffix + swapSuffix))
	if err != nil {
		return nil, 0, err
	}
	f, err := r.fsys.OpenFile(source.path(logSuffix), os.O_RDONLY, 0)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil || size <= swap.Size() {
		return nil, 0, err
	}
	cut, overlaps := size-swap.Size(), false
	if h, err := readHeader(f, cut, size); err != nil || h.BaseOffset < base {
		return nil, 0, ignoreCorruption(err)
	}
	// A record's value can contain a batch, so only a walk proves that one begins there.
	err = source.eachHeader(f, 0, size, func(_ batch.Header, pos int64) (bool, error) {
		overlaps = pos == cut
		return pos < cut, nil
	})
	if !overlaps {
		return nil, 0, ignoreCorruption(err)
	}
	return source, cut, nil
}

// ignoreCorruption leaves corrupt batches to the checks that follow.
func ignoreCorruption(err error) error {
	if isCorrupt(err) {
		return nil
	}
	return err
}

// finishSplit truncates the source of a split, and removes its indexes from the set of files.
func (r *recovery) finishSplit(source *segment, cut int64, files map[string]bool) error {
	delete(files, logfile.Name(source.base, indexSuffix))
	delete(files, logfile.Name(source.base, timeIndexSuffix))
	r.report.note("finished the split of segment %d", source.base)
	return source.cutFile(cut)
}
