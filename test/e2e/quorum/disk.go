package quorum

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/test/internal/rawlog"
	"github.com/highwater-io/highwater/test/internal/snapshottap"
)

// snapshotFiles lists the snapshots in a directory by name, oldest first, without the one that it was formatted with.
func snapshotFiles(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), ".checkpoint"); ok && name != snapshottap.SnapshotName(0, 0) {
			names = append(names, name)
		}
	}
	return names, nil
}

// partials lists what there is of fetched snapshots that are not whole.
func partials(dir string) ([]string, error) {
	return filepath.Glob(filepath.Join(dir, "*-fetched*.part"))
}

func readSnapshot(dir, name string) ([]byte, error) {
	return os.ReadFile(filepath.Join(dir, name+".checkpoint"))
}

// endOf is the end offset in a snapshot's name.
func endOf(name string) (end int64, err error) {
	var epoch int32
	_, err = fmt.Sscanf(name, "%020d-%010d", &end, &epoch)
	return end, err
}

// sameBatches compares two logs over their common offsets.
func sameBatches(a, b []rawlog.Batch) error {
	if len(a) == 0 || len(b) == 0 {
		return errors.New("one of the logs has nothing to compare")
	}
	from := max(a[0].Base, b[0].Base)
	later := func(l []rawlog.Batch) []rawlog.Batch {
		return slices.DeleteFunc(slices.Clone(l), func(x rawlog.Batch) bool { return x.Base < from })
	}
	a, b = later(a), later(b)
	for n := range min(len(a), len(b)) {
		if !bytes.Equal(a[n].Raw, b[n].Raw) {
			return fmt.Errorf("the batches at offset %d differ: %d bytes and %d", a[n].Base, len(a[n].Raw), len(b[n].Raw))
		}
	}
	return nil
}
