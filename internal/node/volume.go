package node

import (
	"errors"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/replicas"
)

// VolumeError reports why a node cannot start on its volume. The operator reads its Reason from the termination message.
type VolumeError struct {
	Reason  string
	Message string
}

func (e *VolumeError) Error() string { return (*logdir.VolumeError)(e).Error() }

// publicError converts a volume error of the internal packages to the type that callers of Run can match.
func publicError(err error) error {
	if volume, ok := errors.AsType[*logdir.VolumeError](err); ok {
		return (*VolumeError)(volume)
	}
	return err
}

// Reasons of a VolumeError.
const (
	VolumeLost       = logdir.VolumeLost
	VolumeForeign    = logdir.VolumeForeign
	WrongClusterID   = logdir.WrongClusterID
	WrongNodeID      = logdir.WrongNodeID
	WrongDirectoryID = logdir.WrongDirectoryID
	VolumeUnreadable = logdir.VolumeUnreadable
)

// KeptEpochFile is the file in the data directory that holds the broker epoch and the host's boot id.
const KeptEpochFile = replicas.KeptEpochFile
