// Package group is the group coordinator: Kafka's classic group protocol, the consumer protocol of KIP-848, online
// migration between them, committed offsets, and the members and stored states of share groups. It is pure: it has no
// goroutines, clock, randomness or I/O.
//
// A Shard holds the groups of one partition of __consumer_offsets. Its owner loads the partition into it, passes it
// requests and the time, appends the batches from NextWrite, and calls the functions from TakeReplies. A response that
// reports a new assignment or an offset is released only after the records behind it are committed.
//
// # Parts
//
// No part refers back to Shard, and parts_test.go checks what each may touch.
//
//   - Shard (shard*.go) validates a request, finds its group and delegates. It may touch every part.
//   - groupTable (table.go) owns the set of groups. Only Shard and the loader (load.go) use it.
//   - group owns one protocol, one offsetTable and one account. It uses env, and cannot look up another group.
//   - env holds what groups have in common: the time, settings, topics, journal, timers and budget.
//   - protocol is implemented by classicGroup (classic*.go), consumerGroup (consumer*.go) and shareGroup (share*.go),
//     which own the members and their records. They use the journal, timers and memory only through their group, and
//     never touch offsets. Only migrate.go converts between the first two.
//   - offsetTable (offsets.go, offsets_fetch.go, offsets_pending.go) and txnProducers (transactions.go) own the offsets
//     and open transactions. They touch no other part.
//   - Package internal/budget charges memory and decides whether a group may grow. It sees only sizes and counts, which
//     memory.go estimates.
//
// A new type of group implements protocol, gets a case in restore, and adds its own requests to Shard.
//
// # Memory
//
// The state is charged as follows:
//
//   - Group: 1 KiB plus 3 times its id, which covers listing it; 1.5 KiB more while it has members.
//   - Member: About 700 bytes, plus a classic member's metadata and assignment.
//   - Topic name in a KIP-848 subscription, or match of a regular expression: 48 bytes plus the name. Members with the
//     same subscription share it.
//   - Partition to which a KIP-848 group subscribes: 136 bytes.
//   - Partition of a share group: 192 bytes, plus 24 for each range of its state and 256 for each run of archived records.
//   - Offset in an open transaction: 384 bytes plus its metadata; without room, the commit gets the retriable
//     COORDINATOR_NOT_AVAILABLE.
//   - Offset: 128 bytes plus its metadata, and 512 bytes for each topic.
//
// A group counts towards the principal that created it. That principal's share is a multiple of the memory that is
// still free, so it always leaves room for other principals. Without authentication, all clients are one principal, and
// the first authenticated client that uses one of their groups takes it over. The multiple is:
//
//   - 3 times (alone, 3/4 of the pool) for offsets beyond 4 KiB in a group that has no members or no offsets yet.
//   - 7 times (7/8) for the first member of a group without offsets, or a group's first 4 KiB of offsets.
//   - 15 times (15/16) for any other growth.
//
// Abandoned groups therefore stop new groups before they affect running ones. Beyond the share, an allowance lets
// groups rebalance, and a shard always admits 256 KiB of pending offsets that replace committed ones.
//
// A broker that takes over groups after a failover loads them even if they do not fit. Each
// offset's record names the group's principal, so shares survive a failover. Records from release 0.2.0 or earlier name
// none, nor do commits that set a retention time (OffsetCommit up to version 4). A loaded group without a principal
// counts towards the first one that joins it, sends a heartbeat or commits. Until then, it keeps 1/15 of its size free
// from the first kind of growth, and 1/31 from the second.
//
// # CPU
//
// Matching a topic against a regular expression costs 24 steps plus, ordinarily, at most 1 per character of its name.
// Members that wait for a match or an assignment are asked for a heartbeat every second.
//
// [RegexMatcher] matches a subscription's RE2 expression against whole topic names, and counts the work that it takes.
// Its size limit also applies to the pattern of ListTransactions.
//
// Package regexp can neither report nor limit its work, which for one name grows with the size of the expression. A RegexMatcher
// builds a deterministic automaton lazily, so an ordinary expression costs one step per character, and its caller can stop
// after any name.
package group
