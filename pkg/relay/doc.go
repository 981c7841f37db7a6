// Package relay has the rules by which a leader sends records to followers in other zones through the cluster's bucket.
// Clouds charge for bytes between zones, but not for those to and from an object store. The package is pure, and
// docs/adr/0060-replication-through-the-bucket.md gives the reasons.
//
// The relay changes only how the bytes of a pipelined Fetch response travel. The leader reads its log as for any follower,
// the follower applies the same response, and its next fetch offset remains the only acknowledgement.
//
//  1. A follower fetches its relayed partitions in a session of their own, and marks the requests.
//  2. The leader responds to such requests in rounds, one every [Interval]. It uploads the records of all responses of a round
//     as one object, and sends each with a [Reference] in place of its records.
//  3. The follower downloads several responses concurrently, verifies their checksums, and applies them in order.
//
// Either side can end a wait on its own. After a failed upload, the leader sends the records in the responses. After a
// failed download, the follower begins a new session without the mark. A [Governor] then keeps that side direct for a
// moment. If the failures persist, or the relay delays acks=all by more than [MaxDelay] on average, it does so until probes
// show that the store has recovered. [Payoff] pauses a leader whose rounds are too small.
//
// # Invariants
//
//   - UploadIsNoCopy: an upload commits nothing, and no replica recovers from an object. Any object may be lost.
//   - SameBytes: a follower appends exactly what the leader has read for that response, or nothing.
//   - BoundedWait: no response waits for the store longer than [Timeout] on each side.
//   - ProbesAreFree: no record waits for a request that tests whether a slow or failing store has recovered.
//   - ShortLived: every broker deletes the [Expired] objects, including those of other brokers.
//
// # Example
//
// Broker 1 leads a partition that brokers 2 and 3 follow from offset 100. At 0 ms, a round finds the offsets 100 to 149 for
// both, and uploads them once. The round at 100 ms continues at 150 without waiting for that. The first upload ends at
// 120 ms, and both responses leave. Broker 2 has its download at 210 ms, and fetches at 150. Broker 3 finds no object,
// so it discards all responses in flight and fetches at 100 without the mark. Only its acknowledgement commits the records.
package relay
