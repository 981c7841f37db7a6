// Package log stores one partition, or the metadata log, in a directory in Apache Kafka's format: segments, offset and
// time indexes, aborted transactions, leader epochs, producer state and checkpoints. It also implements recovery,
// retention, compaction and checksum scans.
//
// The owner of a [Log] serializes writes with its own lock. Read, StartOffset, EndOffset and FlushedOffset may run
// concurrently with writes, because they use an immutable view that each change replaces. All I/O uses explicit
// positions, without mmap. Sealed segments and their indexes are opened on demand, within the limits of [Files].
//
// Rolls, truncation and retention defer their slow work to Chores, which the owner may run outside its lock.
//
// A record is durable once Flush has returned a higher offset. After a failed write or sync, the state of the disk is
// unknown, so every later write returns that first error.
package log
