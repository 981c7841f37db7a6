package lineage

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// CountFile is the file in a broker's data directory that has the count of its marker, in decimal.
const CountFile = "bucket-count"

// Volume is a broker's data directory.
type Volume struct {
	disk vfs.FS
	file string
	// count is that at the broker's start, or -1 if the age of its replicas is unknown.
	count int64
}

// OpenVolume must precede the creation of replicas, by which it tells a new volume from one of an earlier release.
func OpenVolume(disk vfs.FS, dir string) Volume {
	v := Volume{disk, filepath.Join(dir, CountFile), -1}
	if data, err := vfs.ReadFile(disk, v.file); err == nil {
		if count, err := strconv.ParseInt(string(data), 10, 64); err == nil {
			v.count = count
		}
	} else if entries, err := disk.ReadDir(dir); err == nil && !slices.ContainsFunc(entries, isReplica) {
		v.count = 0
		_ = v.store(0) // Without the file, the next start verifies the replicas.
	}
	return v
}

func isReplica(entry fs.DirEntry) bool {
	topic, _, err := log.ParseDirName(entry.Name())
	return entry.IsDir() && err == nil && topic != "__cluster_metadata"
}

func (v Volume) store(count int64) error {
	return vfs.WriteFileAtomic(v.disk, v.file, strconv.AppendInt(nil, count, 10))
}
