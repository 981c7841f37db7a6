package kraft

import (
	"errors"
	"io/fs"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// MayRecover reports whether a voter has no metadata log, and a permit to format one.
func MayRecover(cfg *config.Config, disk vfs.FS) (bool, error) {
	if _, err := disk.Stat(metadataLogDir(cfg)); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	permitted, err := logdir.ReadFormatPermit(cfg.FormatPermitFile)
	return permitted == cfg.DirectoryID, err
}

// FormatRecovered formats the metadata log of a new quorum that starts from image and has this node as its only voter.
func FormatRecovered(cfg *config.Config, disk vfs.FS, image *metadata.Image) error {
	endpoint, err := controllerEndpoint(cfg.AdvertisedController)
	if err != nil {
		return err
	}
	self := raft.Voter{Key: replicaKey(cfg), Endpoints: []raft.Endpoint{endpoint}}
	return exec.FormatFromImage(disk, metadataLogDir(cfg), self, exec.State{Image: image, TimestampMs: time.Now().UnixMilli()})
}
