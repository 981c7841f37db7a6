package log

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// TombstoneCheckpointFile lies in the directory of a log from which expired tombstones were removed, here or on the
// leader that it was copied from. Its format is that of Kafka's checkpoints: "0", "1", then
// "<removed below> <purged below> <CRC-32C>". Apache Kafka and versions that do not know it ignore it.
const TombstoneCheckpointFile = "tombstone-checkpoint"

// tombstoneMarks detect a follower that holds a value whose tombstone its leader no longer has. If that follower
// continued to fetch, it would keep the value for ever, and the deleted key would return when it leads.
type tombstoneMarks struct {
	// removedBelow is an upper bound: the log lacks no tombstone at or above it. It is durable before a tombstone goes.
	removedBelow ident.Offset
	// purgedBelow is a lower bound: the log holds no value that a tombstone below it deletes. It exceeds the log end while
	// a follower copies a compacted log, because the leader removed those values before their tombstones.
	purgedBelow ident.Offset
}

// removed returns the marks after compaction has removed tombstones below an offset. Their values are gone already.
func (m tombstoneMarks) removed(below ident.Offset) tombstoneMarks {
	return tombstoneMarks{max(m.removedBelow, below), max(m.purgedBelow, below)}
}

// truncated returns the marks for a log that ends at end and may continue with another history.
func (m tombstoneMarks) truncated(end ident.Offset) tombstoneMarks {
	return tombstoneMarks{m.removedBelow, min(m.purgedBelow, end)}
}

// leading returns the marks for a log that its own replica continues from end.
func (m tombstoneMarks) leading(end ident.Offset) tombstoneMarks {
	return tombstoneMarks{min(m.removedBelow, end), min(m.purgedBelow, end)}
}

// following returns the marks for a non-empty log that continues from end with the records of a leader, which has removed
// tombstones below leaderRemoved.
func (m tombstoneMarks) following(end, leaderRemoved ident.Offset) tombstoneMarks {
	m.removedBelow = min(m.removedBelow, end)
	if leaderRemoved > end {
		m.removedBelow = leaderRemoved
	}
	m.purgedBelow = min(m.purgedBelow, max(end, leaderRemoved))
	return m
}

// TombstonesRemovedBelow returns the offset below which the log may lack expired tombstones. A leader reports it to its
// followers together with the records. It belongs to the owner.
func (l *Log) TombstonesRemovedBelow() ident.Offset { return l.tombstones.removedBelow }

// MissesTombstones reports whether the log may hold values whose tombstones it can no longer fetch from a leader with
// that TombstonesRemovedBelow. The follower must then empty its log and copy the leader's. It belongs to the owner.
func (l *Log) MissesTombstones(leaderRemoved ident.Offset) bool {
	end := l.active().next
	return end > l.start && leaderRemoved > max(end, l.tombstones.purgedBelow)
}

// FollowTombstones must precede each AppendAsFollower, with the leader's TombstonesRemovedBelow at the time of the read.
// It uses the disk only when the follower starts or ends a copy of a compacted log, or changes its leader during one.
func (l *Log) FollowTombstones(leaderRemoved ident.Offset) error {
	if end := l.active().next; end > l.start {
		return l.setTombstoneMarks(l.tombstones.following(end, leaderRemoved))
	}
	return l.setTombstoneMarks(tombstoneMarks{leaderRemoved, leaderRemoved})
}

func (l *Log) setTombstoneMarks(m tombstoneMarks) error {
	if l.err != nil || m == l.tombstones {
		return l.err
	}
	if err := vfs.WriteFileAtomic(l.fsys, filepath.Join(l.dir, TombstoneCheckpointFile), m.encode()); err != nil {
		return l.poison("write "+TombstoneCheckpointFile, err)
	}
	l.tombstones = m
	return nil
}

// readTombstoneMarks replaces a corrupt file's marks with the clean offset, below which this replica may have removed
// tombstones. A higher guess could make an in-sync follower empty its log.
func (l *Log) readTombstoneMarks(rec *Recovery) error {
	data, err := vfs.ReadFile(l.fsys, filepath.Join(l.dir, TombstoneCheckpointFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if l.tombstones, err = decodeTombstoneMarks(data); err != nil {
		rec.note("ignoring corrupt %s: %v", TombstoneCheckpointFile, err)
		l.tombstones = tombstoneMarks{removedBelow: l.cfg.CleanOffset}
	}
	return nil
}

func (m tombstoneMarks) encode() []byte {
	offsets := fmt.Appendf(nil, "%d %d", m.removedBelow, m.purgedBelow)
	return fmt.Appendf(nil, "0\n1\n%s %d\n", offsets, crc32.Checksum(offsets, castagnoli))
}

func decodeTombstoneMarks(data []byte) (m tombstoneMarks, err error) {
	err = parseCheckpoint(data, func(fields []string) error {
		n, err := parseInts(fields, 63, 63, 32)
		if err == nil {
			m = tombstoneMarks{ident.Offset(n[0]), ident.Offset(n[1])}
		}
		return err
	})
	if err == nil && string(m.encode()) != string(data) {
		err = errors.New("wrong checksum")
	}
	return m, err
}
