package relay

import (
	"errors"
	"fmt"
	"hash/crc32"
)

// Reference replaces the records of a Fetch response.
type Reference struct {
	Key string
	// Download is the range of the object that has the records of all partitions.
	Download Range
	// Checksum covers the records of the partitions in the order of the response. A batch's own checksum omits its offset and
	// leader epoch.
	Checksum uint32
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// UpdateChecksum adds the next bytes of a response's records to a Reference.Checksum.
func UpdateChecksum(sum uint32, records []byte) uint32 { return crc32.Update(sum, castagnoli, records) }

// Split returns the records at each of a response's places, as parts of its download. Invariant SameBytes.
func (r Reference) Split(downloaded []byte, places []Range) ([][]byte, error) {
	records := make([][]byte, len(places))
	var sum uint32
	for i, place := range places {
		at := place.At - r.Download.At
		if at < 0 || place.Bytes < 0 || place.Bytes > int64(len(downloaded))-at {
			return nil, fmt.Errorf("%d bytes at %d are not in the download", place.Bytes, place.At)
		}
		records[i] = downloaded[at : at+place.Bytes : at+place.Bytes]
		sum = UpdateChecksum(sum, records[i])
	}
	if sum != r.Checksum {
		return nil, errors.New("the records do not match the leader's checksum")
	}
	return records, nil
}
