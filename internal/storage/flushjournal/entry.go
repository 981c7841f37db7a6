package flushjournal

import (
	"bufio"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
	"path/filepath"
)

// A file has a salt of 4 bytes, and then entries. All integers are big-endian.
//
//	checksum  4  CRC-32C of the rest, starting from the salt
//	size      4  of the whole entry
//	position  8  of the data in the target
//	lengths   2+2 of the next 2 fields
//	target       path, relative to the journal's directory
//	guard        name in the target's directory
//	data
//
// The salt changes whenever a file is reused. It ends the replay at the entries of an earlier use, and keeps their data, which
// clients have chosen, from passing for an entry.
const (
	saltBytes     = 4
	headerBytes   = 20
	maxEntryBytes = headerBytes + 2*math.MaxUint16 + maxStagedBytes
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// destination is the target and the guard of an entry.
type destination struct{ target, guard string }

// extent locates the n bytes of an entry's data: at source in the journal's file, and at position in the target.
type extent struct {
	source, position int64
	n                int
}

// appendHeader appends all of an entry but its n bytes of data and its checksum.
func appendHeader(buf []byte, target, guard string, position int64, n int) []byte {
	buf = binary.BigEndian.AppendUint32(buf, 0)
	buf = binary.BigEndian.AppendUint32(buf, uint32(headerBytes+len(target)+len(guard)+n))
	buf = binary.BigEndian.AppendUint64(buf, uint64(position))
	buf = binary.BigEndian.AppendUint16(buf, uint16(len(target)))
	buf = binary.BigEndian.AppendUint16(buf, uint16(len(guard)))
	return append(append(buf, target...), guard...)
}

// seal fills in the checksums of whole entries.
func seal(buf []byte, salt uint32) {
	for len(buf) > 0 {
		size := binary.BigEndian.Uint32(buf[4:])
		binary.BigEndian.PutUint32(buf, crc32.Update(salt, castagnoli, buf[4:size]))
		buf = buf[size:]
	}
}

// scan locates the entries of a file up to the first invalid one. No later entry can have been synced, unless the disk has corrupted it.
func scan(file io.ReaderAt, fileBytes int64) (map[destination][]extent, error) {
	found := map[destination][]extent{}
	if fileBytes < saltBytes {
		return found, nil
	}
	r := bufio.NewReaderSize(io.NewSectionReader(file, 0, fileBytes), int(min(fileBytes, maxEntryBytes)))
	var salt uint32
	if err := binary.Read(r, binary.BigEndian, &salt); err != nil {
		return nil, err
	}
	for at := int64(saltBytes); at+headerBytes <= fileBytes; {
		header, err := r.Peek(headerBytes)
		if err != nil {
			return nil, err
		}
		size, position := int64(binary.BigEndian.Uint32(header[4:])), int64(binary.BigEndian.Uint64(header[8:]))
		guardAt := headerBytes + int64(binary.BigEndian.Uint16(header[16:]))
		dataAt := guardAt + int64(binary.BigEndian.Uint16(header[18:]))
		if size < dataAt || size > min(fileBytes-at, maxEntryBytes) || position < 0 {
			break
		}
		entry, err := r.Peek(int(size))
		if err != nil {
			return nil, err
		}
		to := destination{string(entry[headerBytes:guardAt]), string(entry[guardAt:dataAt])}
		if binary.BigEndian.Uint32(entry) != crc32.Update(salt, castagnoli, entry[4:]) || !filepath.IsLocal(to.target) {
			break
		}
		found[to] = append(found[to], extent{at + dataAt, position, int(size - dataAt)})
		_, _ = r.Discard(len(entry)) // It cannot fail for buffered bytes.
		at += size
	}
	return found, nil
}
