package snapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"github.com/highwater-io/highwater/test/internal/snapshottap"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// rawBatch is a record batch as it lies on the disk.
type rawBatch struct {
	base, next int64
	raw        []byte
}

// readBatches reads the batches of a metadata log whose records are at or behind an offset. The log may grow meanwhile
// or lose its beginning; what is not whole yet is left out.
func readBatches(dir string, from int64) ([]rawBatch, error) {
	names, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	var out []rawBatch
	for _, name := range names {
		data, err := os.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		for len(data) > 0 {
			b, rest, ok := nextBatch(data)
			if !ok {
				break
			}
			data = rest
			if len(out) > 0 && b.base != out[len(out)-1].next {
				return nil, fmt.Errorf("%s: a batch begins at offset %d, the one before ends at %d", name, b.base, out[len(out)-1].next)
			}
			if b.next > from {
				out = append(out, b)
			}
		}
	}
	return out, nil
}

// nextBatch takes a batch by its header (magic 2), and false when there is no whole one.
func nextBatch(data []byte) (b rawBatch, rest []byte, ok bool) {
	const headerBytes, upToLength, lastDelta = 61, 12, 23
	if len(data) < headerBytes {
		return b, data, false
	}
	size := upToLength + int(int32(binary.BigEndian.Uint32(data[8:])))
	if size < headerBytes || size > len(data) {
		return b, data, false
	}
	b.base = int64(binary.BigEndian.Uint64(data))
	b.next = b.base + int64(int32(binary.BigEndian.Uint32(data[lastDelta:]))) + 1
	b.raw = data[:size]
	return b, data[size:], true
}

// snapshotFiles lists the snapshots in a directory by name, oldest first, without the one that it was formatted with.
func snapshotFiles(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), ".checkpoint"); ok && name != snapshottap.SnapshotName(0, 0) {
			names = append(names, name)
		}
	}
	return names, nil
}

// partials lists what there is of fetched snapshots that are not whole.
func partials(dir string) ([]string, error) {
	return filepath.Glob(filepath.Join(dir, "*-fetched*.part"))
}

func readSnapshot(dir, name string) ([]byte, error) {
	return os.ReadFile(filepath.Join(dir, name+".checkpoint"))
}

// endOf is the end offset in a snapshot's name.
func endOf(name string) (end int64, err error) {
	var epoch int32
	_, err = fmt.Sscanf(name, "%020d-%010d", &end, &epoch)
	return end, err
}

// sameBatches compares two logs over their common offsets.
func sameBatches(a, b []rawBatch) error {
	if len(a) == 0 || len(b) == 0 {
		return errors.New("one of the logs has nothing to compare")
	}
	from := max(a[0].base, b[0].base)
	later := func(l []rawBatch) []rawBatch {
		return slices.DeleteFunc(slices.Clone(l), func(x rawBatch) bool { return x.base < from })
	}
	a, b = later(a), later(b)
	for n := range min(len(a), len(b)) {
		if !bytes.Equal(a[n].raw, b[n].raw) {
			return fmt.Errorf("the batches at offset %d differ: %d bytes and %d", a[n].base, len(a[n].raw), len(b[n].raw))
		}
	}
	return nil
}
