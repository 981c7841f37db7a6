package raft

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Install is the progress of a snapshot install. It lasts from the leader's first offer until the node has everything
// that was committed at that time. It can span several downloads and several leaders.
type Install struct {
	// Active is true during an install. Otherwise, the other fields describe the previous one.
	Active bool
	// Snapshot is the latest snapshot that was offered.
	Snapshot SnapshotID
	// Bytes is how much of Size is stored. Size is 0 until the first chunk arrives.
	Bytes, Size int64
	// Target is the high watermark that ends the install: the highest that an offer reported, or the snapshot's end.
	Target ident.Offset
	// Since is the time of the first offer.
	Since ident.Instant
	// FromEpoch is the epoch of the log's last record at that time, or 0 if there was none.
	FromEpoch ident.Epoch
	// Downloads counts the downloads that started, and Failures those that were aborted.
	Downloads, Failures int
	// Failure is the reason for the last abort. It wraps one of the ErrDownload errors, or SnapshotRejected.Err.
	Failure error
}

// The reasons to abort a download. The next Fetch starts another.
var (
	// ErrDownloadLeader means that the leader or the epoch has changed.
	ErrDownloadLeader = errors.New("the leader that sent the snapshot no longer leads the epoch")
	// ErrDownloadGone means that the leader has replaced the snapshot with a newer one.
	ErrDownloadGone = errors.New("the leader no longer serves the snapshot")
	// ErrDownloadID means that a response does not match its request.
	ErrDownloadID = errors.New("the leader sent a different snapshot or chunk than requested")
	// ErrDownloadSize means that the chunks do not add up to the snapshot's size.
	ErrDownloadSize = errors.New("the snapshot's size differs from its declared size")
)

// snapshotInstaller downloads and installs the leader's snapshot (KIP-630), Raft's InstallSnapshot in pull form.
//
//	idle ──begin──▶ downloading ──last chunk stored──▶ installing ──installed──▶ catching up ──Target──▶ idle
//	                     │                                  │
//	                     └──────abort; await a new offer────┘
//
// While it downloads, store and chunkStored alternate, and the chunks go to a partial file. The log changes only in the
// install, which the caller performs after it has verified the whole file.
//
// The installer outlives the follower role, so a download survives a pre-vote that ends with the same leader.
type snapshotInstaller struct {
	*localReplica
	status Install
	// download is set while it downloads or installs.
	download *download
	// writing is set from Effects.Chunk or Effects.Install until the result arrives.
	writing bool
}

// download is the transfer of one snapshot from one leader in one epoch.
type download struct {
	id     SnapshotID
	leader ident.NodeID
	epoch  ident.Epoch
	// position is the number of bytes stored. size is 0 until the first chunk reports it.
	position, size int64
	// chunkBytes is the MaxBytes of the next request, unless fetchSize reduces it.
	chunkBytes int32
}

// begin starts to download the snapshot that the leader offers, or returns the reason to ignore the offer.
func (s *snapshotInstaller) begin(id SnapshotID, leaderHighWatermark ident.Offset) error {
	switch {
	case id.End <= 0 || id.Epoch < 0:
		return fmt.Errorf("leader %d offered invalid snapshot %s", s.state.Leader, id)
	case id.End <= s.log.highWatermark:
		// AppliedStays: the install would revert records that the caller has already applied.
		return fmt.Errorf("leader %d offers snapshot %s, which holds less than the %d records that this node knows to be committed",
			s.state.Leader, id, s.log.highWatermark)
	}
	s.download = &download{id: id, leader: s.state.Leader, epoch: s.state.Epoch, chunkBytes: s.cfg.SnapshotChunkBytes}
	s.out.DropSnapshot = true

	if !s.status.Active {
		s.status = Install{Active: true, Since: s.timers.now, FromEpoch: s.log.lastEpoch()}
	}
	s.status.Snapshot = id
	s.status.Bytes = 0
	s.status.Size = 0
	s.status.Target = max(s.status.Target, id.End, leaderHighWatermark)
	s.status.Downloads++
	return nil
}

func (s *snapshotInstaller) chunkRequest(maxBytes int32) Message {
	return &FetchSnapshotRequest{
		ClusterID: s.cfg.ClusterID,
		Replica:   s.cfg.Self,
		Epoch:     s.state.Epoch,
		Snapshot:  s.download.id,
		Position:  s.download.position,
		MaxBytes:  maxBytes,
	}
}

// snapshotGone reports whether an error code means that the leader no longer has the requested file.
func snapshotGone(code Code) bool { return code == SnapshotNotFound || code == PositionOutOfRange }

// checkChunk returns an error unless a response has the next bytes of this download.
func (d *download) checkChunk(m *FetchSnapshotResponse) error {
	switch length := int64(len(m.Bytes)); {
	case snapshotGone(m.Code):
		return fmt.Errorf("snapshot %s at byte %d from leader %d: %w: error %d", d.id, d.position, d.leader, ErrDownloadGone, m.Code)
	case m.Snapshot != d.id || m.Position != d.position:
		return fmt.Errorf("snapshot %s at byte %d from leader %d: %w: %s at byte %d", d.id, d.position, d.leader, ErrDownloadID, m.Snapshot, m.Position)
	case m.Size <= 0 || d.size > 0 && m.Size != d.size:
		return fmt.Errorf("snapshot %s from leader %d: %w: %d bytes, previously %d", d.id, d.leader, ErrDownloadSize, m.Size, d.size)
	case length == 0 || d.position+length > m.Size:
		return fmt.Errorf("snapshot %s from leader %d: %w: received %d bytes at byte %d of %d", d.id, d.leader, ErrDownloadSize, length, d.position, m.Size)
	}
	return nil
}

// store writes a chunk that has passed checkChunk.
func (s *snapshotInstaller) store(m *FetchSnapshotResponse) {
	s.download.size = m.Size
	s.status.Size = m.Size
	s.writing = true
	s.out.Chunk = &SnapshotChunk{Snapshot: m.Snapshot, Position: m.Position, Bytes: m.Bytes}
}

// chunkStored advances the download, and requests the install after the last chunk.
func (s *snapshotInstaller) chunkStored(ev ChunkStored) {
	s.writing = false
	d := s.download
	if d == nil || d.id != ev.Snapshot {
		return
	}
	d.position = ev.Position
	s.status.Bytes = ev.Position
	s.abortIfLeaderChanged()
	if s.download != nil && d.position == d.size {
		s.writing = true
		s.out.Install = &d.id
	}
}

// installed ends the download. The install remains active until the node has fetched up to its target.
func (s *snapshotInstaller) installed() {
	s.writing = false
	s.download = nil
}

// rejected handles a chunk or a file that failed the caller's verification.
func (s *snapshotInstaller) rejected(ev SnapshotRejected) {
	s.writing = false
	if s.download != nil && s.download.id == ev.Snapshot {
		s.abort(ev.Err)
	}
}

// poll ends the install once the node has caught up, even if it did so from a new leader's log instead of a snapshot.
func (s *snapshotInstaller) poll() {
	s.abortIfLeaderChanged()
	if s.download == nil && s.log.highWatermark >= s.status.Target {
		s.status.Active = false
	}
}

// abortIfLeaderChanged keeps DownloadFromOne. Each node writes its own snapshots, so 2 files with the same id have the same
// state but not the same bytes, and their chunks cannot be combined.
func (s *snapshotInstaller) abortIfLeaderChanged() {
	d := s.download
	if d == nil || s.writing {
		return
	}
	if role := s.state.role; d.epoch != s.state.Epoch || role == Leader || role == Follower && s.state.Leader != d.leader {
		s.abort(fmt.Errorf("snapshot %s from leader %d in epoch %d: %w", d.id, d.leader, d.epoch, ErrDownloadLeader))
	}
}

// abort discards the download and its partial file. The install remains active.
func (s *snapshotInstaller) abort(reason error) {
	s.download = nil
	s.out.DropSnapshot = true
	s.status.Bytes = 0
	s.status.Size = 0
	s.status.Failures++
	s.status.Failure = reason
}
