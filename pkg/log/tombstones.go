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

// TombstoneCheckpointFile lies in the directory of a log from which compaction has removed records, here or on the
// leader that it was copied from. Its format is that of Kafka's checkpoints: "0", "1", then
// "<removed below> <purged below> <basis end> <basis epoch> <CRC-32C>". Apache Kafka and earlier releases ignore it.
const TombstoneCheckpointFile = "tombstone-checkpoint"

// tombstoneMarks detect a follower that holds a value whose tombstone its leader no longer has. If that follower
// continued to fetch, it would keep the value for ever, and the deleted key would return when it leads. A transaction marker
// counts as the tombstone of its transaction's batches, which would otherwise stay open for ever.
type tombstoneMarks struct {
	// removedBelow is an upper bound: the log lacks no tombstone at or above it. It is durable before a tombstone goes.
	removedBelow ident.Offset
	// purgedBelow is a lower bound: the log holds no value that a tombstone below it deletes. It exceeds the log end while
	// a follower copies a compacted log, because the leader removed those values before their tombstones.
	purgedBelow ident.Offset
	// basis.End is at least removedBelow. It is durable before a record goes.
	basis CompactionBasis
}

// CompactionBasis is the history that compaction has relied on: every record that it removed was replaced or expired
// below End, and the record before End has Epoch. A log that ends below End is incomplete, and only a leader with that
// history can complete it. The zero value means that nothing was removed.
type CompactionBasis struct {
	Epoch ident.Epoch
	End   ident.Offset
}

func (b CompactionBasis) extended(other CompactionBasis) CompactionBasis {
	if other.End > b.End {
		return other
	}
	return b
}

// removed returns the marks after compaction has removed tombstones below an offset. Their values are gone already.
func (m tombstoneMarks) removed(below ident.Offset, basis CompactionBasis) tombstoneMarks {
	return tombstoneMarks{max(m.removedBelow, below), max(m.purgedBelow, below), m.basis.extended(basis)}
}

// truncated returns the marks for a log that ends at end and may continue with another history.
func (m tombstoneMarks) truncated(end ident.Offset) tombstoneMarks {
	return tombstoneMarks{m.removedBelow, min(m.purgedBelow, end), m.basis}
}

// leading returns the marks for a log that its own replica continues. All that it holds is then the history.
func (m tombstoneMarks) leading(all CompactionBasis) tombstoneMarks {
	if m.basis.End > all.End {
		m.basis = all
	}
	return tombstoneMarks{min(m.removedBelow, all.End), min(m.purgedBelow, all.End), m.basis}
}

// following returns the marks for a non-empty log that continues from end with the records of a leader, which has removed
// tombstones below leaderRemoved.
func (m tombstoneMarks) following(end, leaderRemoved ident.Offset, leaderBasis CompactionBasis) tombstoneMarks {
	m.basis = m.basis.extended(leaderBasis)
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
	return (end > l.start || l.producers.OpenTransactions() > 0) && leaderRemoved > max(end, l.tombstones.purgedBelow)
}

// CompactionBasis returns the history that the log's compaction has relied on. It belongs to the owner.
func (l *Log) CompactionBasis() CompactionBasis {
	basis, end := l.tombstones.basis, l.active().next
	if end > l.start && basis.End > end {
		return basis
	}
	// A leader must find the basis that it reports in its own epochs, or its followers would copy the log endlessly.
	if epoch, known := l.EpochAt(basis.End - 1); known && basis.End > l.start && basis.End <= end {
		return CompactionBasis{Epoch: epoch, End: basis.End}
	}
	return CompactionBasis{}
}

// basisAt describes the log's records below an offset.
func (l *Log) basisAt(end ident.Offset) CompactionBasis {
	epoch, _ := l.EpochAt(end - 1)
	return CompactionBasis{Epoch: max(epoch, 0), End: end}
}

// FollowCompaction must precede each AppendAsFollower, with the leader's TombstonesRemovedBelow and CompactionBasis at the
// time of the read. It uses the disk only while the follower copies compacted records, and they have changed.
func (l *Log) FollowCompaction(leaderRemoved ident.Offset, leaderBasis CompactionBasis) error {
	if end := l.active().next; end > l.start {
		return l.setTombstoneMarks(l.tombstones.following(end, leaderRemoved, leaderBasis))
	}
	return l.setTombstoneMarks(tombstoneMarks{leaderRemoved, leaderRemoved, leaderBasis})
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
		l.tombstones = tombstoneMarks{removedBelow: l.cfg.CleanOffset, basis: CompactionBasis{End: l.cfg.CleanOffset}}
	}
	return nil
}

func (m tombstoneMarks) encode() []byte {
	offsets := fmt.Appendf(nil, "%d %d %d %d", m.removedBelow, m.purgedBelow, m.basis.End, m.basis.Epoch)
	return fmt.Appendf(nil, "0\n1\n%s %d\n", offsets, crc32.Checksum(offsets, castagnoli))
}

func decodeTombstoneMarks(data []byte) (m tombstoneMarks, err error) {
	err = parseCheckpoint(data, func(fields []string) error {
		n, err := parseInts(fields, 63, 63, 63, 31, 32)
		if err == nil {
			m = tombstoneMarks{ident.Offset(n[0]), ident.Offset(n[1]), CompactionBasis{End: ident.Offset(n[2]), Epoch: ident.Epoch(n[3])}}
		}
		return err
	})
	if err == nil && string(m.encode()) != string(data) {
		err = errors.New("wrong checksum")
	}
	return m, err
}
