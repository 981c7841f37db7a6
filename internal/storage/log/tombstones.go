package log

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// TombstoneCheckpointFile lies in the directory of a log from which compaction has removed records, here or on the
// leader that it was copied from. Its format is that of Kafka's checkpoints: "0", "1", then
// "<removed below> <purged below> <basis end> <basis epoch> <CRC-32C>". Apache Kafka and earlier releases ignore it.
const TombstoneCheckpointFile = "tombstone-checkpoint"

// tombstoneMarks detect a follower that holds a value whose tombstone its leader no longer has. If that follower
// continued to fetch, it would keep the value for ever, and the deleted key would return when it leads. A transaction
// marker counts as the tombstone of its transaction's batches, which would otherwise stay open for ever.
type tombstoneMarks struct {
	// removedBelow is an upper bound: the log lacks no tombstone at or above it. It is durable before a tombstone goes.
	removedBelow ident.Offset
	// purgedBelow is a lower bound: the log holds no value that a tombstone below it deletes. It exceeds the log end
	// while a follower copies a compacted log, because the leader removed those values before their tombstones.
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

// following returns the marks for a non-empty log that continues from end with the records of a leader, which has
// removed tombstones below leaderRemoved.
func (m tombstoneMarks) following(end, leaderRemoved ident.Offset, leaderBasis CompactionBasis) tombstoneMarks {
	m.basis = m.basis.extended(leaderBasis)
	m.removedBelow = min(m.removedBelow, end)
	if leaderRemoved > end {
		m.removedBelow = leaderRemoved
	}
	m.purgedBelow = min(m.purgedBelow, max(end, leaderRemoved))
	return m
}

// basis returns the history that compaction has relied on.
func (k *compactor) basis() CompactionBasis {
	basis, end := k.tombstones.basis, k.active().next
	if end > k.start && basis.End > end {
		return basis
	}
	// A leader must find the basis that it reports in its own epochs, or its followers would copy the log endlessly.
	if epoch, known := k.epochs.EpochAt(basis.End - 1); known && basis.End > k.start && basis.End <= end {
		return CompactionBasis{Epoch: epoch, End: basis.End}
	}
	return CompactionBasis{}
}

// missesTombstones reports whether the log may hold values whose tombstones a leader has removed.
func (k *compactor) missesTombstones(leaderRemoved ident.Offset) bool {
	end := k.active().next
	return (end > k.start || k.producers.OpenTransactions() > 0) && leaderRemoved > max(end, k.tombstones.purgedBelow)
}

// follow updates the marks before a leader's records are appended.
func (k *compactor) follow(leaderRemoved ident.Offset, leaderBasis CompactionBasis) error {
	if end := k.active().next; end > k.start {
		return k.setTombstoneMarks(k.tombstones.following(end, leaderRemoved, leaderBasis))
	}
	return k.setTombstoneMarks(tombstoneMarks{leaderRemoved, leaderRemoved, leaderBasis})
}

// lead updates the marks when the log's own replica becomes the leader.
func (k *compactor) lead() error {
	return k.setTombstoneMarks(k.tombstones.leading(k.basisAt(k.active().next)))
}

// beforeTruncation updates the marks before the records from an offset on are removed.
func (k *compactor) beforeTruncation(end ident.Offset) error {
	return k.setTombstoneMarks(k.tombstones.truncated(end))
}

// beforeSwap updates the marks before a group replaces its sources.
func (k *compactor) beforeSwap(c *Clean, g *cleanedGroup) error {
	return k.setTombstoneMarks(k.tombstones.removed(g.tombstonesBelow, k.basisAt(c.basis())))
}

// basisAt describes the log's records below an offset.
func (k *compactor) basisAt(end ident.Offset) CompactionBasis {
	epoch, _ := k.epochs.EpochAt(end - 1)
	return CompactionBasis{Epoch: max(epoch, 0), End: end}
}

func (k *compactor) setTombstoneMarks(m tombstoneMarks) error {
	if k.err != nil || m == k.tombstones {
		return k.err
	}
	if err := vfs.WriteFileAtomic(k.fsys, filepath.Join(k.dir, TombstoneCheckpointFile), m.encode()); err != nil {
		return k.poison("write "+TombstoneCheckpointFile, err)
	}
	k.tombstones = m
	return nil
}

// readTombstoneMarks assumes that tombstones were removed up to the clean offset if the file is corrupt, or missing
// although the log has gaps. A higher guess could make an in-sync follower empty its log.
func (k *compactor) readTombstoneMarks(hasGaps bool, rec *Recovery) error {
	assumed := tombstoneMarks{removedBelow: k.cfg.CleanOffset, basis: CompactionBasis{End: k.cfg.CleanOffset}}
	data, err := vfs.ReadFile(k.fsys, filepath.Join(k.dir, TombstoneCheckpointFile))
	if errors.Is(err, fs.ErrNotExist) {
		if hasGaps {
			k.tombstones = assumed
		}
		return nil
	}
	if err != nil {
		return err
	}
	k.tombstones, err = decodeTombstoneMarks(data)
	if err != nil {
		rec.note("ignoring corrupt %s: %v", TombstoneCheckpointFile, err)
		k.tombstones = assumed
	}
	return nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (m tombstoneMarks) encode() []byte {
	offsets := fmt.Appendf(nil, "%d %d %d %d", m.removedBelow, m.purgedBelow, m.basis.End, m.basis.Epoch)
	return fmt.Appendf(nil, "0\n1\n%s %d\n", offsets, crc32.Checksum(offsets, castagnoli))
}

func decodeTombstoneMarks(data []byte) (m tombstoneMarks, err error) {
	err = parseCheckpoint(data, func(fields []string) error {
		n, err := parseInts(fields, 63, 63, 63, 31, 32)
		if err == nil {
			basis := CompactionBasis{End: ident.Offset(n[2]), Epoch: ident.Epoch(n[3])}
			m = tombstoneMarks{ident.Offset(n[0]), ident.Offset(n[1]), basis}
		}
		return err
	})
	if err == nil && string(m.encode()) != string(data) {
		err = errors.New("wrong checksum")
	}
	return m, err
}
