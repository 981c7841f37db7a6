package log

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// SegmentCheckpointFile describes a log at its last clean shutdown, in the format of Kafka's checkpoints: "0", the
// number of entries, "<base offset> <bytes>" for each sealed segment, then "epochs <CRC-32 of the leader epochs>". If
// the directory still matches, no file is missing or truncated and the leader epochs are intact, so Open need not check
// that. If the checksum differs, Open trusts batches that contradict the epochs. A difference proves nothing alone,
// because Apache Kafka ignores the file and release 0.2.0 may leave it behind.
const SegmentCheckpointFile = "segment-checkpoint"

// minDescribedBytes is the size below which a log of one segment gets no file. Checking it costs less than the syncs.
const minDescribedBytes = 1 << 20

func (st *store) describeSegments() []byte {
	b := fmt.Appendf(nil, "0\n%d\n", len(st.segments))
	for _, s := range st.segments[:len(st.segments)-1] {
		b = fmt.Appendf(b, "%d %d\n", s.base, s.size)
	}
	return b
}

func describeEpochs(table *epoch.Table) []byte {
	return fmt.Appendf(nil, "epochs %d\n", crc32.ChecksumIEEE(encodeEpochs(table.Entries())))
}

// readSegments returns the content of the file, or nil if there is none.
func (st *store) readSegments() ([]byte, error) {
	data, err := vfs.ReadFile(st.fsys, filepath.Join(st.dir, SegmentCheckpointFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// closedSizes returns the sizes of the sealed segments in the file, or nil unless it lists exactly those of the log.
func (st *store) closedSizes() ([]int64, error) {
	data, err := st.readSegments()
	var bases []ident.Offset
	var sizes []int64
	malformed := parseCheckpoint(data, func(fields []string) error {
		if n, err := parseInts(fields, 63, 63); err == nil {
			bases = append(bases, ident.Offset(n[0]))
			sizes = append(sizes, n[1])
		}
		return nil
	})
	sealed := st.segments[:len(st.segments)-1]
	if malformed != nil || !slices.EqualFunc(sealed, bases, func(s *segment, base ident.Offset) bool { return s.base == base }) {
		return nil, err
	}
	return sizes, nil
}

// writeSegments durably describes the log for the next start.
func (st *store) writeSegments() error {
	old, err := st.readSegments()
	now := append(st.describeSegments(), describeEpochs(st.epochs)...)
	small := len(st.segments) == 1 && st.view.Load().size() < minDescribedBytes
	if err != nil || bytes.Equal(old, now) || old == nil && small {
		return err
	}
	return vfs.WriteFileAtomic(st.fsys, filepath.Join(st.dir, SegmentCheckpointFile), now)
}
