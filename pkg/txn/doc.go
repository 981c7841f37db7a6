// Package txn is the transaction coordinator, for Kafka's original protocol and for that of KIP-890 (TV2). It is pure: it
// has no goroutines, clock, randomness or I/O.
//
// A Shard holds the transactional ids of one partition of __transaction_state. Its owner:
//
//   - loads the partition, and then passes the shard requests and the time;
//   - appends the batches from NextWrite, and calls the functions from TakeReplies;
//   - writes each marker from TakeMarkers to all of its partitions, and then calls MarkerWritten;
//   - authorizes requests, checks that their partitions exist, and converts errors for old request versions.
//
// The states of an id are Kafka's:
//
//	Empty --AddPartitions--> Ongoing --End--> PrepareCommit --MarkerWritten--> CompleteCommit
//	                                 \-End, Init or timeout--> PrepareAbort --MarkerWritten--> CompleteAbort
//
// Both Complete states continue like Empty. The state changes before its record is committed, so 2 rules keep a failover
// from contradicting what others have seen: a response waits for the id's latest record, and a marker for its Prepare record.
//
// Responses differ from Kafka's on purpose in these cases:
//
//   - An old epoch gets PRODUCER_FENCED, and changes nothing, once its successor has begun a transaction or another client
//     has taken the id over. Kafka lets it abort the successor's transaction, or continue in the next epoch.
//   - A retry of Init succeeds across a failover, from level TV1 on.
//   - The old protocol can repeat the commit of a TV2 transaction.
//   - No client gets epoch 32767, even after a timeout, and that epoch cannot add partitions or send a TV2 End.
//   - An id above MaxIDBytes gets INVALID_REQUEST. The other limits, and an Init without memory, give POLICY_VIOLATION.
//
// # Memory
//
// An id is charged 176 bytes plus its length, to the principal that last initialized it. An open transaction adds 256
// bytes plus the id, and 1,000 bytes plus the topic's name for each partition, which includes its producer state on the
// replicas.
//
// A principal's ids may hold 7 times the free memory, and 15 times together with its open transactions. A new
// transaction must leave up to 1/32 of the pool for open ones to grow. Loading after a failover ignores these limits,
// so towards open transactions, ids count as at most 7/8 of the pool and existing producers continue. A new id that
// will fit once the open transactions end gets the retriable COORDINATOR_NOT_AVAILABLE.
package txn
