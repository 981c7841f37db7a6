// Package deletedtopic defines what the metadata keeps of a deleted topic, and decides how its deletion is undone.
// docs/adr/0055-undoing-a-deletion.md gives the reasons.
//
// A deletion goes through these steps:
//
//  1. The controller removes the topic and, in the same batch, records a Topic with the assignment and the in-sync
//     replicas of each partition.
//  2. Each broker flushes and closes its replicas, renames their directories, and reports a Holding. It reports again
//     when it drops them for space.
//  3. Transaction coordinators record the Outcome of each transaction whose marker can no longer be written.
//  4. While a request to restore the topic is stored, the brokers stop dropping its replicas, and offer them.
//  5. The controller recreates the topic under its old id from a Plan, and replaces the Topic with an Undo. The brokers
//     rename the directories back, and each leader ends the transactions that were open.
//
// Without step 4, the controller removes the Topic after the grace period, and the brokers delete the directories.
//
// The invariant is that a partition is restored as complete only from a replica that was in sync at the deletion, and
// that its broker has offered in its current broker epoch: as Intact, or as Corrupt and then repaired.
//
// For example, if brokers 1 and 2 were in sync and broker 3 was not, the undo waits for broker 1 or 2. If both report
// that they have dropped their replicas, broker 3 leads, takes what it lacks from the backup if there is one, and the
// Undo names the partition as incomplete. The other partitions are not affected.
//
// The records are configs of 2 broker resources whose names are no broker ids. Clients can neither describe nor alter
// them, and a restore does not import them.
package deletedtopic
