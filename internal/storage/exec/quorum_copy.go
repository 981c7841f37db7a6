package exec

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// corruptSuffix ends the name of a metadata log's directory that openCopy has set aside.
const corruptSuffix = ".corrupt"

// openCopy opens an observer's metadata log. An observer has neither voted nor acknowledged anything, so it replaces a
// directory with unusable content by an empty one, and fetches the metadata again. The old one may hold the last copy
// if the quorum is lost too, so it stays until a start finds records in the new one.
func openCopy(cfg QuorumConfig) (*Quorum, log.Recovery, error) {
	aside := cfg.Dir + corruptSuffix
	q, recovery, cause := openQuorum(cfg)
	if cause == nil {
		if _, err := cfg.FS.Stat(aside); err == nil && q.EndOffset() > 0 {
			_ = cfg.FS.RemoveAll(aside) // The next start tries again.
		}
		return q, recovery, nil
	}
	if isDiskError(cause) {
		return nil, recovery, cause
	}
	err := cfg.FS.RemoveAll(aside)
	if err == nil {
		err = cfg.FS.Rename(cfg.Dir, aside)
	}
	if err == nil {
		err = cfg.FS.SyncDir(filepath.Dir(cfg.Dir))
	}
	if err != nil {
		return nil, recovery, errors.Join(cause, err)
	}
	q, recovery, err = openQuorum(cfg)
	recovery.Repairs = append(recovery.Repairs, fmt.Sprintf(
		"moved the metadata log to %s, and fetching it again because this node does not vote; a voter would have stopped with: %v", aside, cause))
	return q, recovery, err
}

// confirmedByLog limits an observer's state to the epoch of its last record. quorum-state has no checksum, and no leader
// would serve an epoch that it has not reached.
func (q *Quorum) confirmedByLog(stored raft.VoteState) raft.VoteState {
	snapshot, _ := q.snapshots.latest()
	confirmed := raft.NoVote()
	confirmed.Epoch = max(q.log.LatestEpoch(), snapshot.Epoch)
	if stored.Epoch == confirmed.Epoch {
		return stored
	}
	return confirmed
}

// isDiskError reports whether an operation failed, rather than a check of the content.
func isDiskError(err error) bool {
	_, failed := errors.AsType[syscall.Errno](err)
	return failed && !errors.Is(err, fs.ErrNotExist)
}
