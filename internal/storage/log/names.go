package log

import (
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Suffixes of the files of a log, Kafka's. The stem is the base offset in 20 digits.
const (
	logSuffix       = ".log"
	indexSuffix     = ".index"
	timeIndexSuffix = ".timeindex"
	snapshotSuffix  = producerstate.SnapshotSuffix
	abortsSuffix    = abortindex.Suffix
	deletedSuffix   = ".deleted" // Kafka renames a file before it removes it
	cleanedSuffix   = ".cleaned" // a compacted segment that is being written
	swapSuffix      = ".swap"    // a compacted segment that is complete but not yet in place
	tempSuffix      = ".tmp"
)

func renameIfThere(fsys vfs.FS, oldName, newName string) error {
	if err := fsys.Rename(oldName, newName); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// parseFileName returns the offset in a name with this suffix.
func parseFileName(name, suffix string) (ident.Offset, bool) {
	stem, ok := strings.CutSuffix(name, suffix)
	if !ok || len(stem) != 20 {
		return 0, false
	}
	o, err := strconv.ParseUint(stem, 10, 63)
	return ident.Offset(o), err == nil
}

// DirName is the name of the directory of a partition, below the data directory.
func DirName(topic string, index int32) string { return fmt.Sprintf("%s-%d", topic, index) }

// ParseDirName parses the name of a partition's directory. It rejects the names that Kafka uses for other purposes,
// such as "<topic>-<index>.<id>-delete".
func ParseDirName(name string) (topic string, index int32, err error) {
	dash := strings.LastIndexByte(name, '-')
	if dash <= 0 {
		return "", 0, fmt.Errorf("directory %q: want <topic>-<index>", name)
	}
	n, err := strconv.ParseUint(name[dash+1:], 10, 31)
	if err != nil || name[dash+1:] != strconv.FormatUint(n, 10) {
		return "", 0, fmt.Errorf("directory %q: want <topic>-<index>", name)
	}
	return name[:dash], int32(n), nil
}

// supersededSuffix names a file that keeps what cutReusedOffsets removes. Its stem is the first offset in it, so a
// second repair of the same segment gets its own file. Only an administrator deletes it.
const supersededSuffix = logSuffix + ".superseded"

// segmentSuffixes are the files of a segment; the log file is last, because its presence implies the others.
var segmentSuffixes = []string{indexSuffix, timeIndexSuffix, logSuffix}

// indexSuffixes are the files that are derived from a segment's batches.
var indexSuffixes = []string{indexSuffix, timeIndexSuffix, abortsSuffix}

// segmentFile returns the base offset of a segment that a file belongs to.
func segmentFile(name string) (ident.Offset, bool) {
	for _, suffix := range []string{logSuffix, indexSuffix, timeIndexSuffix, abortsSuffix} {
		if base, ok := parseFileName(name, suffix); ok {
			return base, true
		}
	}
	return 0, false
}

// nextSegmentFile is the file that the next segment will get. It is empty until it is renamed. Apache Kafka ignores it,
// and a start removes it.
const nextSegmentFile = "next-segment.tmp"
