package kraft

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Format writes a voter's bootstrap checkpoint unless it exists. An initial voter gets the initial voter set; a joining
// voter learns the set from the log. Formatting needs the permit, because a voter whose directory was emptied has
// forgotten its votes. The exception is an observer that becomes a voter, which has never voted.
func Format(cfg *config.Config, disk vfs.FS) error {
	dir := metadataLogDir(cfg)
	exists := func(name string) (bool, error) {
		_, err := disk.Stat(filepath.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			return false, nil
		}
		return err == nil, err
	}
	if there, err := exists(metadata.BootstrapID.FileName()); there || err != nil {
		return err
	}
	first, err := configuredVoters(slices.DeleteFunc(slices.Clone(cfg.Voters), func(v config.Voter) bool { return v.Joins }))
	if err != nil {
		return err
	}
	isFirst := first.Has(replicaKey(cfg))
	observed, err := exists(exec.QuorumStateFile)
	if err != nil {
		return err
	}
	if isFirst || !observed {
		permitted, err := logdir.ReadFormatPermit(cfg.FormatPermitFile)
		if err == nil && permitted != cfg.DirectoryID {
			err = errors.New("there is no format permit")
		}
		if err != nil {
			lost := &logdir.VolumeError{Reason: logdir.VolumeLost, Message: fmt.Sprintf("the metadata directory %s is missing: %v; this voter must be removed and join again with a new directory id", dir, err)}
			logdir.WriteTerminationLog(cfg.TerminationLog, lost)
			return lost
		}
	}
	if !isFirst && !slices.ContainsFunc(cfg.Voters, func(v config.Voter) bool { return v.ID != cfg.NodeID }) {
		return errors.New("--config: voters lists only this joining node; add at least 1 current voter, or use --recover-quorum-from if none is left")
	}
	now := time.Now().UnixMilli()
	if isFirst {
		return exec.FormatQuorum(disk, dir, first, now)
	}
	return exec.FormatJoiner(disk, dir, now)
}
