package logdir

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// ballastFile is in the data directory. Its content has no meaning, and earlier releases and Kafka ignore it.
const ballastFile = ".ballast"

// maxBallastBytes limits the ballast, which is 3/4 of the reserve. It must suffice to split a segment that fills the volume,
// although the small files of each piece use up some of it.
const maxBallastBytes = 16 << 20

// ballast is a file that holds space for the case that the reserve is gone too, because of another writer or a quota.
// Removing it lets the node open its logs and follow the metadata log, and so delete records. A node without a reserve
// has the zero value.
type ballast struct {
	fsys  vfs.FS
	path  string
	bytes int64
}

func ballastOf(d *Dir) ballast {
	return ballast{d.under, filepath.Join(d.path, ballastFile), min(d.minFreeBytes/4*3, maxBallastBytes)}
}

// missingBytes returns the space that create needs.
func (b ballast) missingBytes() int64 {
	if b.bytes == 0 {
		return 0
	}
	info, err := b.fsys.Stat(b.path)
	if err != nil {
		return b.bytes
	}
	return max(b.bytes-info.Size(), 0)
}

// create is best effort, and needs no sync: the next start replaces a file that is missing or short.
func (b ballast) create() {
	content := make([]byte, b.bytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content) // Some file systems compress.
	if err := vfs.WriteFile(b.fsys, b.path, content, false); err != nil {
		_ = b.release()
	}
}

func (b ballast) release() error {
	if err := b.fsys.Remove(b.path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
