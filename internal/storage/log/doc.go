// Package log stores one partition, or the metadata log, in a directory in Apache Kafka's format: segments, offset and
// time indexes, aborted transactions, leader epochs, producer state and checkpoints. It also implements recovery,
// retention, compaction, checksum scans and repairs.
//
// The owner of a [Log] serializes writes with its own lock. Reads use an immutable view that each change replaces, and
// need no lock. Slow work has 3 steps, of which the second runs outside the lock: BeginFlush, Sync and EndFlush, and
// likewise background maintenance ([Chores]), compaction ([Clean]), splits ([Split]), checksum scans ([Scrub]) and
// repairs ([Repair]). All I/O uses explicit positions, without mmap. Sealed segments are opened on demand, within the
// limits of [Files].
//
// # States
//
// A log is open, poisoned or closed. After a failed write or sync, the state of the disk is unknown. The log is then
// poisoned: every later write returns that first error, and only Open can recover it.
//
// A segment is active, sealed or dropped:
//
//	active  --roll-->  sealed  --retention, compaction, split-->  dropped  --last reader gone-->  unlinked
//	   ^                 |
//	   +---truncation----+
//
// # Invariants
//
//  1. Log start offset <= log end offset, and flushed offset <= log end offset. The records below the flushed offset
//     survive a crash, with their leader epochs and aborted transactions.
//  2. Each segment begins where the previous one ends, even after compaction, so that a lost file is detected. Only the
//     last one is appended to.
//  3. Offsets and leader epochs never fall from one batch to the next. Only compaction leaves gaps.
//  4. A change is published to readers before any file is removed or truncated.
//  5. A checkpoint never claims more than the disk holds: it is lowered before a truncation, and raised after a flush.
//  6. A read returns the right batches or [ErrCorrupt]. [Chunk.Verify] completes it outside the lock (readcheck.go).
//  7. The log start moves only by a decision that is recorded before any segment is removed (offsetmark.go). Offsets
//     above it that no segment has are corrupt, not deleted.
//
// # Example
//
// A leader in epoch 4 has one segment, 0.log, with offsets 0 to 99, all flushed.
//
//	Event                                Start  Flushed  End  Files
//	AppendAsLeader, 20 records           0      100      120  0.log is full and sealed; 100.log is created
//	Flush                                0      120      120  0.index, 100.snapshot and both segments are synced
//	AppendAsLeader, 10 records           0      120      130  100.log has them, perhaps only in the page cache
//	host crash, Open                     0      125      125  100.log is scanned, and a torn batch is truncated
//	Truncate(110), as a follower         0      110      110  the recovery point is lowered, then 100.log is truncated
//	AppendAsFollower, 30 records         0      110      140  epoch 5 begins at offset 110
//	DeleteOldSegments                    100    110      140  0.log is renamed, and unlinked when it has no reader
//	Flush                                100    140      140  the owner may now checkpoint the log start offset
//
// # Parts
//
// Each part may use only those above it, and none refers to [Log]. A part's fields are assigned only by that part,
// except for those of the store and its segments, which the later parts share. parts_test.go enforces both rules, and
// lists the files of each part.
//
//	Part                    Job                                       Owns
//	internal/abortindex     aborted transactions of a segment         N.txnindex and its checksums
//	internal/producerstate  idempotence, open transactions            producer state, N.snapshot
//	store                   the base of all later parts               segments, offsets, leader epochs, the view
//	reader                  fetches and lookups without the lock      nothing; it sees only the view
//	compactor               compaction                                clean offset, the run, tombstone-checkpoint
//	gapRules                tells compaction from lost records        the file "gaps", N.contiguous.deleted
//	replayer                rebuilds producer state, abort indexes    N.skipped.deleted, N.spliced.deleted
//	corruption              scans segments, tracks corrupt ranges     scan progress, damage-checkpoint
//	recovery                repairs a directory during Open           what it learns until Open returns
//	sealQueue               completes sealed segments                 their unwritten indexes and snapshots
//	flusher                 durability                                flushes in progress, the journal's guard
//	maintainer              background maintenance                    the run, the next segment's file
//	leaderEpochs            KIP-101                                   the epochs that the checkpoint still lists
//	roller                  starts new segments                       nothing
//	retention               advances the log start offset             nothing
//	abortFinder             read_committed fetches                    nothing
//	appender                validates and writes batches              the headers of the current append
//	Log                     orders operations that span many parts    the parts
//
// # Recovery
//
// Kafka's checkpoint files have no checksum, so recovery verifies them against the segments. It relies on invariant 5.
//
// A leader epoch without records is added to and removed from leader-epoch-checkpoint by the next flush, so a leader
// change of an idle partition does not wait for the disk. If records of a lower epoch arrive before that flush, the
// file is rewritten first. If DeleteRecords has emptied the partition, its former leader may also have to replace the
// segment.
//
// Recovery treats its findings as follows:
//
//   - Records are missing between the log start and the recovery point, or a checkpointed replica's directory is
//     missing: Corruption.
//   - Above the recovery point, a gap or an invalid batch precedes intact records or another segment: Only a host crash
//     can tear the middle of a log, so only then, and only if the recovery point is known, is the log truncated there.
//     Otherwise it is corruption ([Config.KeepIntactRecords]).
//   - After a crash, a checkpointed replica has no segment: The broker also reports a host crash, because the log may
//     have grown since the checkpoint. A replica that was created after the last checkpoint, in the last 5 s, is not
//     detected.
//   - The log start contradicts the log end, the segments or the leader epochs: The checkpoint is ignored, unless a
//     batch below that start contradicts the leader epochs too. A recovery point that is also wrong can cause that, and
//     the records below the start then stay hidden.
//   - The recovery point is out of the last segment's reach, or contradicts a clean shutdown: The checkpoint is
//     ignored.
//   - 2 adjacent batches contradict leader-epoch-checkpoint, or one does and the file differs from its checksum in
//     segment-checkpoint: The file is rebuilt from the batches.
//   - A single batch contradicts leader-epoch-checkpoint: Usually corruption of that batch. If it is the only copy,
//     deleting the file while the node is stopped makes the node trust the batches.
//   - An epoch's start has moved within a gap that Kafka's cleaner left: Not detected, because no batch contradicts it.
//   - Offsets are skipped in a log that was never compacted: Corruption.
//
// # Transactions
//
// Before a transaction's first append, the leader notes its log end and has the coordinator confirm the partition. It
// rejects the batch if a marker since then may have ended that transaction, which a TV2 marker with the batch's own
// epoch cannot.
//
// An abort marker adds an entry to N.txnindex, which is flushed, truncated and swapped together with its segment.
// Recovery rebuilds the file for the segments that it scans. Kafka's format has no checksum, so the log keeps one in
// memory for every 512 entries, together with their offsets (32 bytes in all). Fetches, compaction and the scrubber
// verify what they read, and a start compares the files with abort-checksums.deleted, which a flush or a clean shutdown
// writes. An index that differs or is missing is rebuilt from the batches, as is one whose N.index was deleted while the
// node was stopped.
//
// # Producer state
//
// State expires by Config.WallMillis, not by record timestamps, and a restart or truncation restarts the period. A
// snapshot is synced before the segments or snapshots below it are removed.
//
// A replica that restarts or copies the log rebuilds this state. Compaction keeps the headers of each known producer's
// last 5 batches, so every replica accepts a producer's next batch and recognizes its retries. There are 3 exceptions:
//
//   - A new replica cannot recognize a retry of a batch that retention or DeleteRecords removed before it was copied.
//   - After a restart or truncation, a replica knows the batches that have left its local log from a snapshot. That has
//     all 5 for the partition's 2,048 most recent producers, and the last one for the others. A snapshot of Kafka or an
//     earlier release has only each producer's last. A new tiered replica gets at most 768 KiB of it: the latest 6,800
//     to 17,000 producers, or none if the leader's snapshot file is corrupt.
//   - Compaction may have removed the last batches of an expired producer. A replica that restarted or copied a
//     compacted log therefore treats a producer as unknown if it skips sequence numbers and offsets are missing after
//     its last batch, or if the replica cannot rule that out within 4 MiB of the log.
//
// # Timestamps
//
// Batches appended by a version without validation can have a wrong maximum timestamp in their header. They are served
// and replicated unchanged, and need no migration:
//
//   - retention.ms and min.compaction.lag.ms use the timestamps of the records. A node reads the batches that it has
//     not validated since it started, including all that it replicated, once as they come of age.
//   - A timestamp lookup verifies the first 256 KiB of each segment that it searches. If the lookup or retention has
//     found a wrong header in a segment, the lookup searches its records instead of its time index. A lookup can miss
//     records under an isolated wrong header later in a segment.
//
// A segment whose records have no timestamps expires by its file's modification time.
package log
