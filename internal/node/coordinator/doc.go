// Package coordinator runs coordinators on the partitions of an internal topic that this broker leads.
//
// The runtime (runtime.go, partition.go) does not depend on what is coordinated. It loads a partition into a state
// machine when the broker becomes its leader, serializes the calls to it, drives its timers, replicates its writes, and
// discards it when leadership moves. Groups runs pkg/group on it, and Transactions runs pkg/txn.
//
// Transactions also makes 2 kinds of requests to brokers, its own included: markers for the leaders of a transaction's
// partitions (markers.go), and verifications for the coordinator of a producer that writes here (verify.go).
//
// A deposed coordinator serves requests until it learns of its successor, but cannot commit records. These responses
// therefore wait for a write that begins after the request has arrived (journal.Journal.Barrier): OffsetFetch for
// stable offsets, and InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn and EndTxn if they succeed, fence the
// producer or report an invalid state. A verification does not wait, as in Kafka.
package coordinator
