// Package share decides what the members of a share group (KIP-932) receive from one partition. It is pure: it has no
// goroutines, clock, randomness or I/O.
//
// The partition's leader keeps a Partition: a window with one slot for each offset from the first unfinished one to the
// last that was delivered. The window is independent of record batches. The group's coordinator stores its State as a
// snapshot and an update, and internal/node/queues connects the two.
//
// A record that a member rejects, or that reaches the delivery limit, gets a dead letter. Without a dead-letter topic, the
// coordinator lists its offset in an Archive instead, until it is redriven, a reset offers it again, or the log deletes it.
//
// # Invariants
//
//   - NoLoss: a record is finished only if a member has accepted it, its dead letter is stored, the same write adds it to
//     the Archive, the log no longer has it, or consumers must not see it. A full Archive still counts the record.
//   - A delivery counts towards the limit only if the member released the record, let its lock expire, or ended its
//     session. One that a broker ends, by a leader change or by closing the connection, does not.
//   - A record on its last attempt is delivered alone, to a member that has no other record. The caller establishes that
//     with a Suspension on every broker.
//   - A record has at most one lock. Locks are not stored, so they end with the Partition.
//   - The start offset never falls, unless an administrator resets it or the log loses its end.
//   - Each write has the complete state and the next version, and is repeated unchanged until it has an outcome. The
//     coordinator accepts only the successor of its version, so a delayed write cannot undo a later one or a reset.
//   - A new Partition delivers nothing before its first write is stored. That write fences the previous leader, and
//     stores the offset to which share.auto.offset.reset was resolved.
package share
