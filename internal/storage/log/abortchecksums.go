package log

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// AbortChecksumsFile has a line "<base offset> <CRC-32>" for each abort index that had entries at the last clean
// shutdown, because Kafka's format has no checksum. A wrong line only causes a rebuild. Its suffix makes Apache Kafka
// and earlier releases, which would not update it, remove it as a leftover.
const AbortChecksumsFile = "abort-checksums" + deletedSuffix

func (st *store) abortChecksumsPath() string { return filepath.Join(st.dir, AbortChecksumsFile) }

func (st *store) readAbortChecksumsFile() ([]byte, error) {
	if !st.abortChecksums {
		return nil, nil
	}
	data, err := vfs.ReadFile(st.fsys, st.abortChecksumsPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// writeAbortChecksums records the checksums for the next start. The caller syncs the directory.
func (st *store) writeAbortChecksums() error {
	var now []byte
	for _, s := range st.segments {
		now = s.aborts.AppendChecksum(now)
	}
	if old, err := st.readAbortChecksumsFile(); err != nil || bytes.Equal(old, now) {
		return err
	}
	return vfs.WriteFile(st.fsys, st.abortChecksumsPath(), now, true)
}
