package flushjournal

import (
	"encoding/binary"
	"hash/crc32"
	"iter"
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
	saltBytes   = 4
	headerBytes = 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type entry struct {
	target, guard string
	position      int64
	data          []byte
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

// entries yields those of a file up to the first invalid one. No later entry can have been synced, unless the disk has corrupted it.
func entries(file []byte) iter.Seq[entry] {
	return func(yield func(entry) bool) {
		if len(file) < saltBytes {
			return
		}
		salt := binary.BigEndian.Uint32(file)
		for rest := file[saltBytes:]; len(rest) >= headerBytes; {
			size := int64(binary.BigEndian.Uint32(rest[4:]))
			guardAt := headerBytes + int64(binary.BigEndian.Uint16(rest[16:]))
			dataAt := guardAt + int64(binary.BigEndian.Uint16(rest[18:]))
			if size < dataAt || size > int64(len(rest)) || binary.BigEndian.Uint32(rest) != crc32.Update(salt, castagnoli, rest[4:size]) {
				return
			}
			e := entry{string(rest[headerBytes:guardAt]), string(rest[guardAt:dataAt]), int64(binary.BigEndian.Uint64(rest[8:])), rest[dataAt:size]}
			if !filepath.IsLocal(e.target) || e.position < 0 || !yield(e) {
				return
			}
			rest = rest[size:]
		}
	}
}
