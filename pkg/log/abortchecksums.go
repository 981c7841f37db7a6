package log

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// AbortChecksumsFile has a line "<base offset> <CRC-32>" for each abort index that had entries at the last clean shutdown,
// because Kafka's format has no checksum. A wrong line only causes a rebuild. Its suffix makes Apache Kafka and earlier
// releases, which would not update it, remove it as a leftover.
const AbortChecksumsFile = "abort-checksums" + deletedSuffix

func (l *Log) abortChecksumsPath() string { return filepath.Join(l.dir, AbortChecksumsFile) }

func (l *Log) readAbortChecksumsFile() ([]byte, error) {
	if !l.abortChecksums {
		return nil, nil
	}
	data, err := vfs.ReadFile(l.fsys, l.abortChecksumsPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// readAbortChecksums returns the checksums by base offset, without the lines that are malformed.
func (l *Log) readAbortChecksums() (map[ident.Offset]uint32, error) {
	data, err := l.readAbortChecksumsFile()
	checksums := map[ident.Offset]uint32{}
	for line := range strings.Lines(string(data)) {
		var base ident.Offset
		var checksum uint32
		if _, err := fmt.Sscan(line, &base, &checksum); err == nil {
			checksums[base] = checksum
		}
	}
	return checksums, err
}

// writeAbortChecksums records the checksums for the next start. The caller syncs the directory.
func (l *Log) writeAbortChecksums() error {
	var now []byte
	for _, s := range l.segments {
		if len(s.aborts.blocks) > 0 {
			now = fmt.Appendf(now, "%d %d\n", s.base, s.aborts.blocks.last().checksum)
		}
	}
	if old, err := l.readAbortChecksumsFile(); err != nil || bytes.Equal(old, now) {
		return err
	}
	return vfs.WriteFile(l.fsys, l.abortChecksumsPath(), now, true)
}
