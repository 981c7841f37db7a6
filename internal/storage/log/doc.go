// Package log stores one partition, or the metadata log, in a directory in Apache Kafka's format: segments, offset and
// time indexes, aborted transactions, leader epochs, producer state and checkpoints. It also implements recovery,
// retention, compaction and checksum scans.
//
// The owner of a [Log] serializes writes with its own lock. Read, StartOffset, EndOffset and FlushedOffset may run
// concurrently with writes, because they use an immutable view that each change replaces. All I/O uses explicit
// positions, without mmap. Sealed segments and their indexes are opened on demand, within the limits of [Files].
//
// Rolls, truncation and retention defer their slow work to background maintenance ([Chores]), which the owner may run
// outside its lock.
//
// A record is durable once Flush has returned a higher offset. After a failed write or sync, the state of the disk is
// unknown, so every later write returns that first error.
//
// # Parts
//
// Each part may use only those above it, and none refers to [Log]. A part's fields are assigned only by that part,
// except for those of segment and store, which all later parts share. test/imports enforces both rules, and lists the
// files of each part.
//
//	Part                    Owns                                       May touch
//	internal/abortindex     a segment's N.txnindex and its checksums   nothing else
//	internal/producerstate  producers, open transactions, N.snapshot   batches, through its History interface
//	segment                 N.log, its indexes and corrupt ranges      its abort index, and Files
//	store                   segment list, offsets, epochs, view        segments
//	compactor               clean offset, run, tombstone-checkpoint    replaces segments; reads producer state
//	gapRules                the file "gaps"                            reads segments and the clean offset
//	replayer                no state                                   rebuilds producer state and abort indexes
//	corruption              scrub, quarantine, damage-checkpoint       marks ranges in segments; uses gapRules
//	recovery                what it learns during Open                 all of the above, until Open returns
//	Log                     flushes, journal, seals, maintenance       all of the above
//
// Log orders the operations that span parts: append, roll, flush, truncation, retention and quarantine. Where a part
// needs such an operation, it returns a request or takes a function for the duration of one call.
//
// # Reads
//
// A read returns ranges of files and leaves their checksums to the client. It verifies the header fields that those omit:
// see readcheck.go.
//
// # Recovery
//
// Kafka's checkpoint files have no checksum, so recovery verifies them against the segments. It relies on 2 rules:
// checkpoints are lowered before a truncation, and a log start offset is checkpointed only after a flush covers it. A
// leader epoch without records is added to and removed from leader-epoch-checkpoint by the next flush, so a leader
// change of an idle partition does not wait for the disk. If records of a lower epoch arrive before that flush, the
// file is rewritten first. If DeleteRecords has emptied the partition, its former leader may also have to replace the
// segment.
//
// Recovery treats its findings as follows:
//
//   - Records are missing below the recovery point, or a checkpointed replica's directory is missing: Corruption.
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
// verify what they read, and a start after a clean shutdown compares the files with abort-checksums.deleted. An index
// that differs or is missing is rebuilt from the batches, as is one whose N.index was deleted while the node was
// stopped. A start after a crash detects only malformed entries in the segments that it does not scan.
//
// # Producer state
//
// State expires by the node's clock, not by record timestamps, and a restart or truncation restarts the period. A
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
