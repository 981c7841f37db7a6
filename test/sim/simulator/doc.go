// Package simulator is a deterministic simulator. It runs the production state machines and executors in one goroutine with
// virtual time, disks and network, injects faults, and checks invariants after every step. A seed reproduces a run
// exactly. See docs/testing.md.
//
// Every 50th schedule of make sim runs twice to verify determinism, and a run of 1,000 or more fails if a kind of fault
// never occurred.
//
// # Quorum and cluster schedules
//
// The invariants are in quorum_check.go, isr_check*.go and isr_positions.go. Every 1,000 steps, each node's state is
// compared with a full replay. Once faults end, the cluster must recover within 20 virtual seconds.
//
// The faults are kills, pauses, power loss with torn writes, failed syncs, slow and wiped disks, corrupt snapshots,
// clock jumps and drift, network partitions, and lost, delayed, duplicated or reordered messages. Cluster schedules add
// corrupt, truncated and missing segments on up to all replicas, delayed metadata, stale requests and controller failover.
//
// # Groups and transactions
//
// The invariants are in group_ledger.go and txn_ledger.go. Both kinds have the cluster's faults, except corrupt
// segments and unclean elections, and add stuck and duplicate clients and full memory. Clients must progress within 40
// virtual seconds after the faults. The coordinators' loop and the request handlers are models.
//
// Group schedules deliver each member's joins and heartbeats in order, and delete no topics, groups or offsets.
// SingleOwner exempts a static classic member that misses a rebalance. In transaction schedules, clients do not join
// their group and ids do not expire.
//
// The old protocol cannot distinguish a producer's consecutive transactions (KAFKA-17754). Schedules therefore drop 3
// kinds of late message when they would affect a later transaction of the same producer id and epoch: an EndTxn, a
// TxnOffsetCommit, and a repeated marker that the coordinator epoch does not fence. TV2 receives them all. A batch may
// be duplicated only if its original was deleted before the retry.
//
// # Queues
//
// The invariants are in queue_ledger.go. One share group consumes one partition, under the cluster's faults except
// corrupt segments and unclean elections. The schedules add deposed leaders that still reach their clients, delayed
// requests, poison records, a failing dead-letter topic and offset resets. Consumers crash, stall, renew, release and
// reject. queue_leader.go models internal/node/queues, without waiting fetches, session epochs and memory limits.
// The partition has no transactions, and the group's config does not change.
//
// # Mirrors and tiered storage
//
// The invariants are in mirror_check.go, tier_check.go and tier_points.go. Both kinds model the controller and the
// loops. Mirror schedules have elections on both sides, truncations of the source, and delayed and partial responses.
// Tier schedules have failed, lost and late store requests, power loss and replaced volumes. Each archiver is suspended
// before and after every request, so deposed and current leaders interleave. So do the keepers of restore points.
//
// Tier schedules read without the cache. They do not mirror a tiered topic, corrupt segments, inject broker faults into
// a restore, or combine compaction with unclean elections or deletions.
package simulator
