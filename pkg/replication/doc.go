// Package replication implements Kafka's ISR protocol for one replica of one partition.
//
// The leader appends records, and followers copy them by fetching. A fetch at offset n acknowledges all records below n.
// A record is committed once every in-sync replica (ISR) has it, and the high watermark is the end of the committed
// records. Only those are visible to consumers and acknowledged to acks=all producers. The controller elects the next
// leader from the ISR, so a committed record survives the election.
//
// The hard part is that 2 parties share the ISR. Only the leader sees which followers keep up, but only the controller
// can change the ISR, and the leader learns of each change late. So the leader proposes an ISR in an AlterPartition
// request, and the controller commits it to the metadata log. 3 counters fence stale messages:
//
//   - The partition epoch rises with every change to the partition. A proposal is a compare-and-set on it.
//   - The leader epoch rises with every election, and whenever a replica is removed from the assignment.
//   - A broker epoch rises when a broker restarts, after which it may lack records that it had acknowledged.
//
// # States
//
// A [Replica] takes its [Role] from the latest [MetadataChanged]:
//
//	Idle      no metadata yet, no leader, or this broker is not assigned
//	Leader    appends, tracks the followers, proposes ISR changes, advances the high watermark
//	Follower  fetches from the leader, and truncates where the logs diverge
//	Failed    the log directory has failed; the only next role is Gone
//	Gone      the executor has closed the replica; final. A replica that only leaves the assignment becomes Idle.
//
// From the leader's point of view, a follower moves through 4 states. The committed ISR holds the followers that are in
// sync or leaving, and the maximal ISR adds those that are joining. The high watermark waits for the maximal ISR.
//
//	             catches up: the leader proposes an expansion
//	out of sync ----------------------------------------------> joining
//	     ^                                                         |
//	     | the metadata log                         the controller |
//	     | delivers the shrink                      commits it     |
//	     |                                                         v
//	  leaving <------------------------------------------------ in sync
//	             lags for LagTimeMax: the leader proposes a shrink
//
// A rejected proposal returns the follower to its previous state, but only once the leader knows that no attempt can be
// committed. The controller also shrinks the ISR without a proposal, when it fences a broker or completes a reassignment.
//
// # Invariants
//
// The protocol guarantees that every replica that can win a clean election has every committed record. The first 6
// invariants provide that. The code names each one where it keeps it, as in "Invariant MaximalISR".
//
//   - MaximalISR: the high watermark waits for every replica that the controller may have in the ISR. An expansion
//     counts from when it is proposed, and a shrink only once it is committed (KIP-497).
//   - MinISR: the high watermark stops while the committed ISR is smaller than min ISR. A replica whose removal
//     makes it that small therefore has every committed record, and stays an eligible leader replica (ELR, KIP-966).
//   - CompleteJoin: the leader proposes a follower only if it has every committed record, and has shown that in its
//     current broker epoch (KAFKA-7128, KIP-903).
//   - OneProposal: at most one proposal is pending, and it stays pending for as long as the controller may commit it.
//   - AssignedOnly: a fetch counts only if its replica is assigned and its leader epoch is not stale, and the leader
//     proposes to add only assigned replicas (KAFKA-1097).
//   - LogMatching: a follower appends only where its log agrees with the leader's. It finds that offset by leader
//     epochs, never by its high watermark (KIP-101, KIP-279).
//   - MonotonicHighWatermark: only a truncation or an unclean election lowers a running replica's high watermark, and
//     no clean election lowers the latest offset that clients see (KIP-207).
//   - DurableDeletion: no clean election brings back records whose deletion was acknowledged.
//   - LastCopy: a replica does not discard records of which it may have the last intact copy, and a record that is intact
//     on any replica returns to all of them.
//
// # Example: why a removed replica cannot rejoin the ISR
//
// In Kafka 0.8, the controller completed a reassignment in several writes, and leaders wrote the ISR themselves. A late
// fetch from the removed replica made the leader add it back. On an idle partition it never fell behind, so a deleted
// replica stayed in the ISR (KAFKA-1097).
//
// Here is the same race. Broker 1 leads replicas [1 2 3] in leader epoch 5 and partition epoch 20. The ISR is [1 2], and
// broker 3 is catching up.
//
//  1. The controller removes broker 3. One metadata record sets the assignment and the ISR to [1 2], the leader epoch
//     to 6 and the partition epoch to 21. Neither broker 1 nor broker 3 has read it yet.
//  2. Broker 3 fetches at the log end. The leader proposes [1 2 3], with epochs 5 and 20.
//  3. The controller rejects the stale epochs. Had the proposal arrived before step 1, the record would have removed
//     broker 3 from the ISR again. The controller also rejects any ISR with an unassigned replica.
//  4. The leader keeps the proposal pending, and its high watermark waits for broker 3 (OneProposal, MaximalISR).
//     A stale-epoch error does not show whether an earlier attempt was committed.
//  5. The leader reads the record. It begins epoch 6 without the proposal and without progress for broker 3.
//  6. Broker 3 fetches again. Epoch 5 is fenced, and in epoch 6 it is not assigned, so the leader rejects the fetch
//     either way and has no reason to propose it (AssignedOnly).
//
// In short, a leader that has not seen the removal cannot get a proposal committed, and a leader that has seen it does
// not make one. Nothing depends on when broker 3 stops fetching. The Reassignment example runs these steps.
//
// # Using a Replica
//
// A Replica is a deterministic state machine without goroutines, clock or I/O. [Replica.Step] takes the time and an
// [Event], and adds to [Effects]. The caller, called the executor, appends, truncates, flushes and sends what the effects
// specify, and reports each completion as another event. It sends a [Tick] at [Replica.NextDeadline]. The replica reads
// its log through [LogView], and never sees a record.
//
// # Reading order
//
//	replica.go        Replica: routes events and changes roles
//	leader.go         leader: the high watermark
//	isr.go            isrTracker: which followers join and leave
//	proposal.go       proposer: AlterPartition and the maximal ISR
//	progress.go       progress: one follower's position and lag
//	fetch.go          how the leader validates and serves a fetch
//	follower.go       follower: the fetch loop
//	truncation.go     how a follower repairs a divergence
//
// Each remaining file adds one feature. [FetchSession], [ReaderSession], [SessionCache] and [SlowLeader] span the
// partitions of a broker, and are not part of a Replica.
//
// # Differences from Kafka
//
// The rules follow Kafka as of KIP-841 and KIP-966, with these conservative differences:
//
//   - A follower joins the ISR only when it keeps up with the log end, not merely with the high watermark.
//   - A follower is eligible only if its fetches carry exactly its registered broker epoch.
//   - Each leader epoch resets the followers' positions, even on re-election, because another leader may have
//     intervened.
//   - A shrink takes effect through the metadata log, not through the controller's response.
//   - A rejected retry does not resolve a proposal whose earlier attempt may still reach the controller.
//   - After a stall, a leader lets its followers fetch before it checks their lag.
//   - A follower's high watermark decreases only by truncation.
//   - A follower drops records of an epoch that the leader's log no longer contains, because they cannot be compared.
//   - A follower does not truncate below the end of its leader's corrupt records.
//   - A follower that can no longer fetch a tombstone copies the log again.
//   - A follower uses a response only if the offset, leader epoch and last fetched epoch still match its request.
//   - A follower retries quickly if its leader has not yet learned of the election.
//   - DeleteRecords waits until every replica that can be elected has durably moved its log start.
package replication
