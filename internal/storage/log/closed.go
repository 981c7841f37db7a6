package log

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// SegmentCheckpointFile describes a log at its last clean shutdown or compaction, in the format of Kafka's checkpoints:
// "0", the number of entries, "<base offset> <bytes>" for each sealed segment, and a last line. After a compaction, that is
// "compacted". After a clean shutdown, it is "epochs <CRC-32 of the leader epochs>". If the directory then still
// matches, no file is missing or truncated and the leader epochs are intact, so Open need not check that. If the checksum
// differs, Open trusts batches that contradict the epochs. A difference proves nothing alone, because Apache Kafka ignores
// the file and release 0.2.0 may leave it behind.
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

// listedSegment is a sealed segment in the file.
type listedSegment struct {
	base ident.Offset
	size int64
}

// listedSegments are in offset order.
type listedSegments []listedSegment

// readListed returns the sealed segments in the file, or none if that is missing or malformed.
func (st *store) readListed() (listed listedSegments, err error) {
	data, err := st.readSegments()
	malformed := parseCheckpoint(data, func(fields []string) error {
		if n, err := parseInts(fields, 63, 63); err == nil {
			listed = append(listed, listedSegment{ident.Offset(n[0]), n[1]})
		}
		return nil
	})
	if malformed != nil {
		return nil, err
	}
	return listed, err
}

// sizeOf returns the size that a sealed segment had, unless it has since been merged, split or sealed.
func (l listedSegments) sizeOf(s *segment) (size int64, known bool) {
	i, found := slices.BinarySearchFunc(l, s.base, func(e listedSegment, base ident.Offset) int { return cmp.Compare(e.base, base) })
	if !found || i+1 < len(l) && l[i+1].base < s.next {
		return 0, false
	}
	return l[i].size, true
}

// writeClosed durably describes the log for the start after a clean shutdown.
func (st *store) writeClosed() error { return st.writeSegments(describeEpochs(st.epochs)) }

// writeCompacted durably describes the log for the start after a crash. It must precede each advance of the clean offset:
// the listed sizes are then exact below that offset, which is lowered before a segment can gain records.
func (st *store) writeCompacted() error { return st.writeSegments([]byte("compacted\n")) }

func (st *store) writeSegments(lastLine []byte) error {
	old, err := st.readSegments()
	now := append(st.describeSegments(), lastLine...)
	small := len(st.segments) == 1 && st.view.Load().size() < minDescribedBytes
	if err != nil || bytes.Equal(old, now) || old == nil && small {
		return err
	}
	return vfs.WriteFileAtomic(st.fsys, filepath.Join(st.dir, SegmentCheckpointFile), now)
}

// forgetSegments removes the file before a change that would contradict it. The caller syncs the directory.
func (st *store) forgetSegments() error {
	return logfile.RemoveIfThere(st.fsys, filepath.Join(st.dir, SegmentCheckpointFile))
}
