// Package replication implements the leader and follower logic of one partition replica: ISR membership, the high
// watermark, produce acknowledgements, fetch bounds and truncation.
//
// A [Replica] is a deterministic state machine without goroutines, clock or I/O. [Replica.Step] takes the time and an
// event and writes to a caller-owned [Effects], and [Replica.NextDeadline] returns when the next [Tick] is due. An
// executor (internal/storage/exec) appends, truncates and flushes, and reports each completion as an event. The replica reads
// log positions through [LogView].
//
// The rules follow Kafka as of KIP-841 and KIP-966, with these conservative differences:
//   - A follower joins the ISR only when it keeps up with the log end, not merely with the high watermark.
//   - A follower is eligible only if its fetches carry exactly its registered broker epoch.
//   - Each leader epoch resets the followers' positions, even on re-election, because another leader may have
//     intervened.
//   - A follower's high watermark decreases only by truncation.
//   - A follower drops records of an epoch that the leader's log no longer contains, because they cannot be compared.
//   - A follower does not truncate below the end of its leader's corrupt records.
//   - A follower that can no longer fetch a tombstone copies the log again.
//   - DeleteRecords waits until every replica that can be elected has durably moved its log start.
//   - A fetch response is used only if the offset, leader epoch and last fetched epoch still match its request.
//   - After a stall, a leader lets its followers fetch before it checks their lag.
//   - A follower retries quickly if its leader has not yet learned of the election.
//
// After an ambiguous response, the leader retries an ISR proposal unchanged. An earlier attempt can still reach the
// controller after a retry was rejected. The leader then proposes the committed ISR, and keeps the maximal ISR until it
// learns which proposal won; the partition epoch allows only one.
package replication
