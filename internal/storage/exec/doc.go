// Package exec has the executors, which connect a pure core to its files. A core, such as replication.Replica, takes an
// event and returns effects. Its executor performs those on the disk, reports each result to the core as a further event,
// and collects the effects that need a network or a clock for its caller. An executor is synchronous and has no
// goroutine, clock, lock or socket, so the simulator runs the same code as a node.
//
// Partition executes one replica of a partition, Quorum one member of the metadata quorum, and Controller the active
// controller on top of a Quorum.
//
// # Invariants
//
//   - Only the executor calls its core's Step, and the core learns of a write only after the log has it.
//   - No response leaves an executor before the disk has what the response promises.
//   - A disk error is final. After a failed write or flush, the executor stops its core and reports the error once.
//     Corrupt records and a full disk that rejects an append are no such errors.
//   - Slow work has a Begin and an End. The caller holds its mutex for those 2 calls, but not for the work between them.
//
// # Parts of a Partition
//
// A Partition handles produces, fetches and metadata. The rest belongs to its parts, which own their state and share
// the log, the core, its event queue and the partition's health. A part calls only those above it:
//
//	Flusher      when the log is flushed
//	Tiers        the records in the bucket, and the eviction of local segments
//	MirrorLink   the rules of a mirrored topic
//	Compactor    compaction, and the tombstones that followers still need
//	Repairer     replacing corrupt records with copies
//	Scrubber     finding corrupt records
//	Maintenance  retention, and deferred file operations
//
// A leader's archiver changes the log through an Archive, and its mirror through a MirrorLog. Both are valid for one
// leader epoch.
//
// # Example
//
// A leader with one in-sync follower and flush.messages=1 receives a batch with acks=all. Its log ends at offset 10.
// The caller has set FlushApart. After each step, it calls Drain and releases its mutex.
//
//  1. ProduceValidated passes a replication.Produce to the core, whose effect is an append. The executor writes offset 10
//     and reports replication.AppendDone, and the core requests a flush. The Output has Flush, but no result yet.
//  2. The caller calls Flusher.Begin, Sync without the mutex, and Flusher.End, which reports replication.FlushDone.
//  3. The follower fetches offset 10, and its own executor appends and flushes the batch.
//  4. The follower's next Fetch is at offset 11, so the core advances the high watermark to 11. Output.Completed has the
//     result, and the caller responds to the producer.
//
// If Sync fails in step 2, Flusher.End reports replication.DirFailed instead. Output.Completed then has
// KAFKA_STORAGE_ERROR, and Output.Failed makes the caller take the log directory offline.
package exec
