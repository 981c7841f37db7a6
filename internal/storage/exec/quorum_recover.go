package exec

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// FormatFromImage creates dir, which must not exist, as the metadata log of a new quorum with a single voter. The log
// starts with a snapshot of the state. After a crash, dir is either complete or absent.
func FormatFromImage(fsys vfs.FS, dir string, voter raft.Voter, s State) error {
	dir = filepath.Clean(dir)
	staging := dir + ".tmp"
	if err := fsys.RemoveAll(staging); err != nil {
		return err
	}
	if err := FormatJoiner(fsys, staging, s.TimestampMs); err != nil {
		return err
	}
	id, voters := s.Image.SnapshotID(), votersRecord(raft.VoterSet{voter})
	header := metadata.SnapshotHeader{LastContainedLogTimestamp: s.TimestampMs, KRaftVersion: kraftVersion, Voters: &voters}
	if err := writeSnapshotFile(fsys, filepath.Join(staging, id.FileName()), s.Image, header); err != nil {
		return err
	}
	vote := raft.NoVote()
	vote.Epoch = id.Epoch
	if err := writeVote(fsys, staging, vote); err != nil { // also syncs the snapshot's directory entry
		return err
	}
	if err := fsys.Rename(staging, dir); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(dir))
}

func writeSnapshotFile(fsys vfs.FS, name string, image *metadata.Image, header metadata.SnapshotHeader) error {
	f, err := fsys.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	if err = metadata.WriteSnapshot(io.NewOffsetWriter(f, 0), image, header); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
