package abortindex

import (
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Load counts the file's entries as far as they fit a segment that ends at end. If any is left or the checksum differs,
// it makes the index stale and describes the fault. An index that is stale already may be torn. It keeps its entries
// only if the segment is corrupt, because a replay could then miss their markers.
func (x *Index) Load(end ident.Offset, corrupt bool, checksums Checksums) (fault string, err error) {
	if x.stale && !corrupt {
		return "", nil
	}
	checksum, complete := uint32(0), true
	if x.stored {
		checksum, complete, err = x.scan(end)
		if err != nil {
			return "", err
		}
	}
	if want, known := checksums[x.base]; known && want != checksum {
		x.blocks = nil
		x.stale = true
		return "differs from its checksum", nil
	}
	if !complete && !x.stale {
		x.stale = true
		return fmt.Sprintf("is malformed from byte %d", x.blocks.bytes()), nil
	}
	return "", nil
}

// scan counts the file's entries up to the first that is malformed or whose marker is not in the segment. complete
// reports that there is no such entry. The checksum is that of the whole file.
func (x *Index) scan(end ident.Offset) (checksum uint32, complete bool, err error) {
	f, err := x.fsys.OpenFile(x.path(), os.O_RDONLY, 0)
	if err != nil {
		return 0, false, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return 0, false, err
	}
	buf := make([]byte, min(size, BlockBytes))
	complete = true
	for pos := int64(0); pos < size; pos += int64(len(buf)) {
		buf = buf[:min(size-pos, BlockBytes)]
		if err := logfile.ReadFull(f, buf, pos); err != nil {
			return 0, false, err
		}
		checksum = crc32.Update(checksum, crc32.IEEETable, buf)
		for entry := range slices.Chunk(buf, entryBytes) {
			complete = complete && isEntry(entry, max(x.base, x.blocks.last().lastMarker+1), end)
			if complete {
				x.blocks = x.blocks.with(decode(entry), entry)
			}
		}
	}
	return checksum, complete, nil
}

// Checksums has the checksums of whole files by base offset.
type Checksums map[ident.Offset]uint32

// AppendChecksum appends the line "<base offset> <CRC-32>" to dst, unless the index is empty.
func (x *Index) AppendChecksum(dst []byte) []byte {
	if x.Empty() {
		return dst
	}
	return fmt.Appendf(dst, "%d %d\n", x.base, x.blocks.last().checksum)
}

// ParseChecksums reads the lines of AppendChecksum, and skips those that are malformed. The last line of a segment counts.
func ParseChecksums(data []byte) Checksums {
	checksums := Checksums{}
	for line := range strings.Lines(string(data)) {
		var base ident.Offset
		var checksum uint32
		if _, err := fmt.Sscan(line, &base, &checksum); err == nil {
			checksums[base] = checksum
		}
	}
	return checksums
}
