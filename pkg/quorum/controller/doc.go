// Package controller implements the active KRaft controller: broker registration and fencing, ISR changes, leader
// election, reassignment, topics, configs and features. It does no I/O. Given the time and a request, it returns a
// [Decision]: metadata records, and the response to send once the quorum has committed them.
//
// The controller is the only writer of a partition's replicas, ISR and leader. A partition leader observes its followers
// and proposes ISR changes with AlterPartition; package replication is that side of the protocol. Brokers learn the
// results from the metadata log, each at its own pace, so any request may be based on metadata that is out of date.
// Three epochs let the controller detect that:
//
//	partition epoch   increases with every change of the partition
//	leader epoch      increases when the leader changes, and when a replica is removed
//	broker epoch      increases when a broker restarts and registers again
//
// # Invariants
//
// The code names each invariant where it keeps it.
//
//   - SerialDecisions: each decision sees the records of all earlier ones, even if they are uncommitted. Of 2 conflicting
//     requests in flight, only 1 succeeds. This state, the appended image, is discarded when leadership or an append is
//     lost.
//   - CurrentProposal: only the leader changes the ISR with AlterPartition, and only from the current leader epoch and
//     partition epoch. The request is a compare-and-set (KIP-497).
//   - ISRWithinReplicas: every member of the ISR is a replica of the partition.
//   - EligibleMembers: a proposed member is unfenced, is not shutting down, and has not restarted since the leader saw it
//     catch up (KIP-841, KIP-903).
//   - AddBeforeRemove: a reassignment removes the old replicas only when every target replica is in the ISR (KIP-455).
//   - RemovalFences: the record that removes a replica also removes it from the ISR and increases the leader epoch.
//
// # Example: the reassignment race
//
// A reassignment has 2 states: in progress, with both old and new replicas, and complete. Broker 1 leads a partition
// that moves from brokers 1, 2, 3 to 1, 2, 4:
//
//	                              replicas   adding  removing  ISR     leader epoch  partition epoch
//	before                        1 2 3      -       -         1 2 3   5             20
//	AlterPartitionReassignments   1 2 4 3    4       3         1 2 3   5             21
//	AlterPartition(ISR 1 2 3 4)   1 2 4      -       -         1 2 4   6             22
//
// The first request only adds broker 4, which starts to fetch. When it has caught up, the leader proposes to add it to
// the ISR. All target replicas are then in sync, so the same record completes the reassignment and removes broker 3.
//
// Broker 3 has not read that record yet. It is fully caught up and keeps fetching, so to a leader it looks exactly like
// a follower that should rejoin the ISR. In Kafka 0.8, it did rejoin (KAFKA-1097). There, the controller shrank the ISR
// and the replica set in separate writes, and between them the leader wrote broker 3 back into the ISR. Broker 3 then
// deleted its log. On an idle partition, it never appeared to lag, so the ISR kept a member that had no data.
//
// Here, there is no state between the 2 changes (RemovalFences), and each way back is closed:
//
//   - If the leader has not read the record either, any proposal that it sends or retries has leader epoch 5. The
//     controller rejects it with FENCED_LEADER_EPOCH (CurrentProposal), even before the record is committed
//     (SerialDecisions).
//   - If the leader has read the record, it rejects broker 3's fetches, which have leader epoch 5.
//   - If a leader proposed broker 3 in epoch 6 regardless, the controller would reject that with INVALID_REQUEST
//     (ISRWithinReplicas).
//
// Follow this example through reassign.go, alter_partition.go and change.go. election.go and elr.go choose leaders.
//
// # Sessions
//
// Sessions count the controller's running time. After a stall of more than 500 ms, as under CPU throttling, it extends
// each session by the length of the stall, and still fences a dead broker within 3.5 s of running time. A partition
// leader skips the ISR check after a stall, but never 2 in a row.
package controller
