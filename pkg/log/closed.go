package log

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// SegmentCheckpointFile describes a log at its last clean shutdown, in the format of Kafka's checkpoints: "0", the number
// of entries, "<base offset> <bytes>" for each sealed segment, then "epochs <CRC-32 of the leader epochs>". If the
// directory still matches, no file is missing or truncated and the leader epochs are intact, so Open need not
// check that. Any other content only makes it check. Apache Kafka ignores the file.
const SegmentCheckpointFile = "segment-checkpoint"

func (l *Log) encodeSegments(table *epoch.Table) []byte {
	b := fmt.Appendf(nil, "0\n%d\n", len(l.segments))
	for _, s := range l.segments[:len(l.segments)-1] {
		b = fmt.Appendf(b, "%d %d\n", s.base, s.size)
	}
	return fmt.Appendf(b, "epochs %d\n", crc32.ChecksumIEEE(encodeEpochs(table.Entries())))
}

// writeSegments durably describes the log for the next start, unless it is so small that reading it costs less.
func (l *Log) writeSegments() error {
	if len(l.segments) == 1 && l.Size() < 1<<20 {
		return nil
	}
	return vfs.WriteFileAtomic(l.fsys, filepath.Join(l.dir, SegmentCheckpointFile), l.encodeSegments(l.epochs))
}

// asClosed reports whether the sealed segments and the leader epochs, which may be nil, are those that were noted.
func (l *Log) asClosed(table *epoch.Table) (bool, error) {
	data, err := vfs.ReadFile(l.fsys, filepath.Join(l.dir, SegmentCheckpointFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return table != nil && bytes.Equal(data, l.encodeSegments(table)), err
}
