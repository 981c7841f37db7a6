package log

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// AbortChecksumsFile has a line "<base offset> <CRC-32>" for each abort index with entries, because Kafka's format has no
// checksum, and a missing index would mean that nothing was aborted. Close writes it, and so does the flush of a sealed
// segment. A wrong line only causes a rebuild. Its suffix makes Apache Kafka and earlier releases, which would not update
// it, remove it as a leftover.
const AbortChecksumsFile = "abort-checksums" + deletedSuffix

func (st *store) abortChecksumsPath() string { return filepath.Join(st.dir, AbortChecksumsFile) }

func (st *store) loadAbortChecksums() error {
	content, err := vfs.ReadFile(st.fsys, st.abortChecksumsPath())
	st.abortChecksums = string(content)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// updateAbortChecksums returns the content that the file needs for the segments from one index up to another, and counts
// it as written. It keeps the lines of the earlier segments. changed is false if the file has that content already. The
// caller writes it, and syncs the directory.
func (st *store) updateAbortChecksums(from, to int) (content []byte, changed bool) {
	if from > 0 {
		content = []byte(st.abortChecksums)
	}
	for _, s := range st.segments[from:to] {
		content = s.aborts.AppendChecksum(content)
	}
	changed = st.abortChecksums != string(content)
	st.abortChecksums = string(content)
	return content, changed
}

// writeAbortChecksums records the checksums of all segments for the next start.
func (st *store) writeAbortChecksums() error {
	content, changed := st.updateAbortChecksums(0, len(st.segments))
	if !changed {
		return nil
	}
	if err := vfs.WriteFile(st.fsys, st.abortChecksumsPath(), content, true); err != nil {
		return err
	}
	return st.fsys.SyncDir(st.dir)
}
