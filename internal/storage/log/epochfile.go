package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// EpochCheckpointFile holds a log's leader epochs: "0", the number of entries, then "<epoch> <start offset>".
const EpochCheckpointFile = "leader-epoch-checkpoint"

func encodeEpochs(entries []epoch.Entry) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "0\n%d\n", len(entries))
	for _, e := range entries {
		fmt.Fprintf(&b, "%d %d\n", e.Epoch, e.Start)
	}
	return []byte(b.String())
}

func decodeEpochs(data []byte) (*epoch.Table, error) {
	var entries []epoch.Entry
	err := parseCheckpoint(data, func(fields []string) error {
		e, err := parseInts(fields, 31, 63)
		if err == nil {
			entries = append(entries, epoch.Entry{Epoch: ident.Epoch(e[0]), Start: ident.Offset(e[1])})
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return epoch.New(entries)
}

// ReadEpochCheckpoint reads the leader epochs of the log in dir without opening it. It returns nil if there is no file,
// and ErrCorrupt if the file is invalid.
func ReadEpochCheckpoint(fsys vfs.FS, dir string) (*epoch.Table, error) {
	data, err := vfs.ReadFile(fsys, filepath.Join(dir, EpochCheckpointFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	t, err := decodeEpochs(data)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrCorrupt, EpochCheckpointFile, err)
	}
	return t, nil
}
