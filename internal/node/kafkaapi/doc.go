// Package kafkaapi implements the Kafka APIs of a node's listeners.
//
// The table in routes.go gives each API its authorization rule, peer rule, error response and handler. The Router
// applies the rules and calls the handler, which translates between protocol messages and the replicas, the quorum or
// the controller.
//
// CONTRIBUTING.md has the steps for adding an API. The node does not start if the routes disagree with apitable.Served,
// or if a route lacks a rule.
//
// # Produce
//
// The leader sets a batch's maximum timestamp from its records, and clears the LogAppendTime and delete horizon
// attributes. Besides malformed batches, it rejects:
//
//   - LogAppendTime attribute sent to a LogAppendTime topic: INVALID_TIMESTAMP, with the index of each record.
//   - Transactional batch without a transactional id: TRANSACTIONAL_ID_AUTHORIZATION_FAILED.
//   - Transactional batch for a partition that is not in the open transaction: TRANSACTION_ABORTABLE, or
//     INVALID_TXN_STATE before Produce version 11.
//   - Batch outside of a transaction from a producer that has one open in the partition: INVALID_TXN_STATE.
//
// Each cluster allocates ids upwards from a start above 2^62 that follows from its cluster id. A cluster that an
// earlier release created skips there once all live brokers are upgraded, and keeps accepting its lower ids. A producer
// that got its id from a previous cluster at the same address can therefore continue. Only the 2^40 ids that the
// cluster would allocate next are rejected:
//
//   - Up to 100,000 above the last one in the broker's metadata: Waits up to 1 s for newer metadata, then gets the
//     retriable REQUEST_TIMED_OUT.
//   - Higher: UNKNOWN_PRODUCER_ID.
//
// Until that skip, unallocated ids up to about 2^40 also get REQUEST_TIMED_OUT. Whenever validation ends in that error,
// the broker responds and closes the connection, and the producer resends its batches in order.
//
// A client can learn of an election before the new leader does. An in-sync follower therefore holds a Produce request
// for up to 100 ms, unless it was the leader in the last 200 ms. Requests at most 1 s apart share one such window, and
// their order is preserved. Once its own metadata names it as leader, a broker holds client requests for up to 5 s
// until the replica is open and leads.
//
// # Consumers beyond the log end
//
// An isolated or paused leader may have a successor that it does not know of. Before a leader tells a consumer that its
// offset or epoch is beyond the log, it therefore asks the active controller for the end of the metadata log, and
// applies the metadata up to there. If that fails or names another leader, the consumer gets NOT_LEADER_OR_FOLLOWER and
// keeps its position. Otherwise, a client that accepts outdated metadata, such as franz-go, would reset a valid offset
// and repeat or skip records, even with transactions.
//
// Concurrent requests share that check, which a broker makes at most 50 times per second. A request waits up to 4 s for
// it, and not at all if the last check failed. Without a quorum, a consumer that really is beyond the log end therefore
// stays there.
//
// The check trusts the quorum leader's own view of its role, which can be outdated just after its process resumes from
// a pause. ListOffsets is not checked, so that it works without a quorum: as in Kafka, a deposed leader reports its
// outdated end.
package kafkaapi
