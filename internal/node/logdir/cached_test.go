package logdir

import (
	"os"
	"syscall"
	"testing"

	"github.com/highwater-io/highwater/internal/node/fdcache"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestFailedEvictionTakesTheFilesOwnDirectoryOfflineForGood(t *testing.T) {
	disk := vfs.Inject(vfs.NewMem(), func(op, path string) error {
		if op == vfs.OpSync && path == "data/0" {
			return syscall.ENOSPC
		}
		return nil
	})
	descriptors := fdcache.New(2)
	data, metadata := NewCached(descriptors, disk, "data", 0), NewCached(descriptors, disk, "metadata", 0)
	for _, file := range []struct {
		dir  *Dir
		name string
	}{{data, "data/0"}, {metadata, "metadata/0"}, {metadata, "metadata/1"}} {
		if err := file.dir.MkdirAll(file.dir.Path(), 0o755); err != nil {
			t.Fatal(err)
		}
		if _, err := file.dir.OpenFile(file.name, os.O_RDWR|os.O_CREATE, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if failure := data.Offline(); failure == nil || failure.Reason != nodeapi.IOError || metadata.Offline() != nil {
		t.Errorf("data directory: %v; metadata directory: %v", failure, metadata.Offline())
	}
}
