package log

import (
	"os"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/pkg/ident"
)

// unfinishedSplit returns the segment that still has offsets of a .swap file, intact or corrupt, and their position in it.
// It returns nil if there is none, as for the result of a compaction. names are the sorted files of the directory.
func (r *recovery) unfinishedSplit(names []string, base ident.Offset) (source *segment, cut int64, err error) {
	for _, name := range names {
		if o, ok := parseFileName(name, logSuffix); ok && o < base {
			source = r.newSegment(o)
		}
	}
	if source == nil {
		return nil, 0, nil
	}
	f, err := r.fsys.OpenFile(source.path(logSuffix), os.O_RDONLY, 0)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	c, err := r.looseChecker(f, source.base)
	for err == nil && c.pos < c.size {
		cut, from := c.pos, c.next
		h, corrupt, err := c.step()
		if err != nil {
			return nil, 0, err
		}
		if from >= base || corrupt == nil && h.BaseOffset >= base {
			return source, cut, nil
		}
	}
	return nil, 0, err
}

// finishSplit truncates the source of a split, and removes its indexes from the set of files.
func (r *recovery) finishSplit(source *segment, cut int64, files map[string]bool) error {
	delete(files, logfile.Name(source.base, indexSuffix))
	delete(files, logfile.Name(source.base, timeIndexSuffix))
	r.report.note("finished the split of segment %d", source.base)
	return source.cutFile(cut)
}
