// Package layout defines the keys and formats of a partition's objects; docs/tiered-format.md describes them. Everything that it
// decodes is untrusted, and every error of a decoder wraps ErrInvalid.
package layout

import (
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
)

// ErrInvalid reports an object that is missing, corrupt or of an unknown version. Retrying does not help.
var ErrInvalid = errors.New("invalid object")

func invalidf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

// Castagnoli is the polynomial of all checksums.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Directories, relative to the cluster's prefix and to a partition's.
const (
	TopicsDir    = "topics/"
	ManifestsDir = "manifests/"
	DataDir      = "data/"
)

// TopicDir is the prefix of all objects of a topic.
func TopicDir(topic ident.UUID) string { return TopicsDir + topic.String() + "/" }

// PartitionDir is the prefix of all objects of a partition.
func PartitionDir(id ident.TopicPartition) string {
	return TopicDir(id.Topic) + strconv.Itoa(int(id.Index)) + "/"
}

// ManifestKey sorts by sequence number.
func ManifestKey(sequence int64) string { return fmt.Sprintf("%s%020d", ManifestsDir, sequence) }

// ParseManifestKey returns false for a foreign object.
func ParseManifestKey(key string) (sequence int64, ok bool) {
	n, err := strconv.ParseUint(strings.TrimPrefix(key, ManifestsDir), 10, 62)
	return int64(n), err == nil && key == ManifestKey(int64(n))
}

// Writer identifies one claim of a partition's manifest. No 2 archivers share one, and later claims are greater.
type Writer struct {
	LeaderEpoch ident.Epoch
	// Claim is the sequence number of its first manifest.
	Claim int64
}

// After reports whether w is the later claim.
func (w Writer) After(other Writer) bool {
	return w.LeaderEpoch > other.LeaderEpoch || w.LeaderEpoch == other.LeaderEpoch && w.Claim > other.Claim
}

// The kinds of objects in DataDir.
const (
	Records = "records"
	Page    = "page"
	// Superseded is a copy of a manifest that listed records which the log has since lost.
	Superseded = "manifest"
)

// Name returns the name of the writer's object with this serial number.
func (w Writer) Name(base ident.Offset, serial int64, kind string) string {
	return fmt.Sprintf("%020d-%d-%d-%d.%s", base, w.LeaderEpoch, w.Claim, serial, kind)
}

// ParseName returns false for any name that Name cannot return, so a valid one never leaves DataDir.
func ParseName(name string) (w Writer, ok bool) {
	stem, kind, _ := strings.Cut(name, ".")
	fields := strings.Split(stem, "-")
	var n [4]int64
	if len(fields) != len(n) || kind != Records && kind != Page && kind != Superseded {
		return Writer{}, false
	}
	for i := range n {
		n[i], _ = strconv.ParseInt(fields[i], 10, 64)
	}
	w = Writer{ident.Epoch(n[1]), n[2]}
	return w, name == w.Name(ident.Offset(n[0]), n[3], kind)
}
