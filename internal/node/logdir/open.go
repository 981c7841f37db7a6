package logdir

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/storage/log"
)

// Open locks both directories, verifies their identity and formats them if permitted. A directory that cannot be
// written goes offline. That is an error for the metadata directory, but a node can start without its data directory.
func Open(cfg *config.Config, metadataDir, dataDir *Dir) (unlock func(), err error) {
	locks := &dirLocks{fs: dataDir.under}
	if err := metadataDir.open(locks, cfg); err != nil {
		locks.release()
		return nil, err
	}
	if err := dataDir.open(locks, cfg); err != nil {
		// Only with a directory that is known to be its own may a node register: the permit to format it is gone then.
		found, readErr := log.ReadMetaProperties(dataDir.under, dataDir.path)
		if readErr == nil {
			readErr = checkIdentity(dataDir.path, found, cfg)
		}
		if dataDir.Offline() == nil || readErr != nil {
			locks.release()
			return nil, err
		}
	}
	dataDir.minFreeBytes = reserveBytes(dataDir.under, dataDir.path, cfg.MinFreeBytes)
	if cfg.Data {
		dataDir.ballast = ballastOf(dataDir)
		metadataDir.ballast = dataDir.ballast // In a pod, they share a volume.
		dataDir.checkSpace()
	}
	return locks.release, nil
}

// checkSpace finds out whether the directory is full, and creates the ballast if the reserve stays free.
func (d *Dir) checkSpace() {
	d.RefreshSpace()
	if missing := d.ballast.missingBytes(); missing > 0 && d.Problem() == nil {
		if space, err := d.space(); err == nil && space.FreeBytes-missing >= d.minFreeBytes {
			d.ballast.create()
			d.RefreshSpace()
		}
	}
}

func (d *Dir) open(locks *dirLocks, cfg *config.Config) error {
	err := d.under.MkdirAll(d.path, 0o755)
	if err == nil {
		// What the directory will hold is durable only if the directory itself is.
		err = d.under.SyncDir(filepath.Dir(d.path))
	}
	if err == nil {
		err = locks.take(d.path)
	}
	if err == nil {
		err = openVolume(d.under, d.path, cfg)
	}
	var refused *VolumeError
	switch {
	case err == nil, errors.As(err, &refused), errors.Is(err, errLocked):
		return err
	}
	// Full or read-only, it may come back; anything else is not the volume of a node that can start.
	if failure := (&Failure{Reason: offlineReason("", err)}); failure.comesBack() {
		return d.Fail("", err)
	}
	return &VolumeError{VolumeUnreadable, fmt.Sprintf("failed to open %s: %v; check the volume and its permissions; %s", d.path, err, volumeReplacementLoss)}
}
