// Package deadletters implements "kubectl highwater queues dead-letters" and "queues redrive".
// docs/adr/0059-redriving-dead-letters.md gives the reasons for the design.
//
// Both commands scan a queue's dead-letter topic (queue.go, reader.go) for the letters that a filter selects (letter.go).
// A redrive chooses and checks their destinations (plan.go), and then sends them in batches (send.go). It stores which
// letters it has sent as offsets of the consumer group QUEUE.redrive (progress.go).
//
// The records that a queue has archived for lack of a dead-letter topic join the scan as letters without a copy. The group's
// coordinator lists them, and removes those that a redrive has sent (archive.go).
//
// # Invariants
//
//   - A letter counts as redriven only after all in-sync replicas of its destination have its record. An interruption
//     can therefore repeat 1 batch, but loses nothing. The dead-letter topic is never changed.
//   - A record goes only to a partition in which the queue has a start offset, so the queue cannot start after it.
//   - A record goes to a topic that another group reads, or may read, only with --allow-duplicates.
//   - Any writer of the dead-letter topic can forge an origin, so only the queue's own topics are read or written, and
//     a copy that cannot be matched with its original goes only to a topic that the user has named.
//   - An original goes to another topic only if the queue has passed it. A queue keeps its offsets after its access to a
//     topic is revoked, and a forged letter must not fetch later records for it.
package deadletters
