package points

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	magic         = "HWMB"
	checksumBytes = 4
	// maxBytes bounds an object. The metadata of 100,000 partitions takes about 15 MB.
	maxBytes = 256 << 20
	// maxBatchBytes is well above the batches of a snapshot, which end at 1 MiB.
	maxBatchBytes = 8 << 20
)

// Both versions have the same layout. Releases up to 0.5.0 wrote the first.
const (
	firstVersion   = 1
	currentVersion = 2
)

// errInvalid distinguishes an object that will never be readable from a failure of the store.
var errInvalid = errors.New("invalid metadata backup")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// MetadataBackup is the committed metadata of a cluster at one time.
type MetadataBackup struct {
	Image     *metadata.Image
	ClusterID ident.UUID
	// AtMs is in ms since 1970.
	AtMs int64
	// Outdated is set if a newer backup is unreadable.
	Outdated bool
}

type header struct {
	Magic     [len(magic)]byte
	Version   uint16
	ClusterID ident.UUID
	AtMs      int64
	Snapshot  metadata.SnapshotID
}

func (b MetadataBackup) encode() ([]byte, error) {
	h := header{[len(magic)]byte([]byte(magic)), currentVersion, b.ClusterID, b.AtMs, b.Image.SnapshotID()}
	if h.Snapshot.EndOffset <= 0 || b.AtMs < 0 {
		return nil, errors.New("a metadata backup needs committed records and a time")
	}
	data, err := binary.Append(nil, binary.BigEndian, h)
	if err != nil {
		return nil, err
	}
	data = metadata.AppendSnapshot(data, b.Image, metadata.SnapshotHeader{LastContainedLogTimestamp: b.AtMs})
	data = binary.BigEndian.AppendUint32(data, crc32.Checksum(data, castagnoli))
	if len(data) > maxBytes {
		return nil, fmt.Errorf("the metadata has %d bytes, above the limit of %d for a backup", len(data), maxBytes)
	}
	return data, nil
}

// decode reads an object of a known size batch by batch, so that its bytes and its image are not in memory together.
func decode(r io.Reader, size int64) (MetadataBackup, error) {
	var h header
	remaining := size - int64(binary.Size(h)) - checksumBytes
	if remaining < 0 || size > maxBytes {
		return MetadataBackup{}, fmt.Errorf("%w: it has %d bytes", errInvalid, size)
	}
	checksum := crc32.New(castagnoli)
	summed := io.TeeReader(r, checksum)
	if err := binary.Read(summed, binary.BigEndian, &h); err != nil {
		return MetadataBackup{}, err
	}
	switch {
	case string(h.Magic[:]) != magic || h.Snapshot.EndOffset <= 0 || h.AtMs < 0:
		return MetadataBackup{}, fmt.Errorf("%w: its header is corrupt", errInvalid)
	case h.Version < firstVersion || h.Version > currentVersion:
		return MetadataBackup{}, fmt.Errorf("%w: its format version is %d, but this release reads up to %d", errInvalid, h.Version, currentVersion)
	}
	snapshot := metadata.NewSnapshotReader(h.Snapshot)
	for remaining > 0 {
		raw, err := readBatch(summed, min(remaining, maxBatchBytes))
		if err != nil {
			return MetadataBackup{}, err
		}
		if err := snapshot.Append(raw); err != nil {
			return MetadataBackup{}, fmt.Errorf("%w: %w", errInvalid, err)
		}
		remaining -= int64(len(raw))
	}
	var stored uint32
	if err := binary.Read(r, binary.BigEndian, &stored); err != nil {
		return MetadataBackup{}, err
	}
	if stored != checksum.Sum32() {
		return MetadataBackup{}, fmt.Errorf("%w: its checksum does not match", errInvalid)
	}
	image, _, err := snapshot.Finish()
	if err != nil {
		return MetadataBackup{}, fmt.Errorf("%w: %w", errInvalid, err)
	}
	return MetadataBackup{Image: image, ClusterID: h.ClusterID, AtMs: h.AtMs}, nil
}

// readBatch rejects a compressed batch, whose records the size of the object would not bound.
func readBatch(r io.Reader, limit int64) ([]byte, error) {
	var prefix [12]byte // the base offset and the length of the rest
	if limit < int64(len(prefix)) {
		return nil, fmt.Errorf("%w: it ends inside a batch", errInvalid)
	}
	if _, err := io.ReadFull(r, prefix[:]); err != nil {
		return nil, err
	}
	size := int64(len(prefix)) + int64(binary.BigEndian.Uint32(prefix[8:]))
	if size > limit {
		return nil, fmt.Errorf("%w: a batch claims %d bytes", errInvalid, size)
	}
	raw := make([]byte, size)
	if _, err := io.ReadFull(r, raw[copy(raw, prefix[:]):]); err != nil {
		return nil, err
	}
	if h, err := batch.ParseHeader(raw); err != nil || h.Compression() != batch.None {
		return nil, fmt.Errorf("%w: a batch is malformed or compressed", errInvalid)
	}
	return raw, nil
}
