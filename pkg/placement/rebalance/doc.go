// Package rebalance plans partition reassignments. It is deterministic, and does not modify its input.
//
// The caller stores no result of Plan. It calls Plan or Evacuation.Next again whenever a reassignment completes, and passes
// those in flight as Fixed partitions with their target replicas. Grow and Shrink change the replication factor instead.
//
// # Goals
//
// Plan pursues these goals in order, and never gives up an earlier one for a later one, except bytes for failover:
//
//  1. Racks. Each partition is spread over the racks as evenly as possible. Brokers without a rack share one.
//  2. Replica counts. A replica moves to a broker that has at least 2 fewer. Among such moves, Plan prefers those that
//     even out a topic, and then those whose size evens out the bytes.
//  3. Bytes. The tolerance is 10% of the mean per broker, and at least 256 MiB. Two brokers exchange replicas when one
//     of them is further than that from the mean and they differ by more than that. An exchange must shift at least 10%
//     of the bytes that it copies, at least 10% of the mean replica size, and at most 75% of the difference. A
//     tiered replica shifts its whole size, but copies only its tail.
//  4. Preferred leaders. Replicas are reordered until the counts are as even as the assignment allows.
//  5. Failover. After any one failure, the survivors' leader counts should differ by at most 10% or 2, and so should the
//     numbers of partitions that they inherit of each large topic. Plan predicts the controller's elections with package
//     failover. If the replica sets are diverse enough, it passes preferred leaderships around cycles, and otherwise it
//     swaps followers between brokers. This is a local search, so it can stop short of the goal.
//
// Goals 3 and 5 can conflict in a small cluster, and then the cluster's failover wins; see maxPreviewSize. An exchange for
// goal 3 may not make it worse. If no reordering and no other swap improves it, Plan forces the swap that is least harmful to
// the bytes, unless that fills a volume beyond 80%. If there is none, it looks for a neutral swap that enables one.
//
// Evacuate, Grow and Shrink pursue goal 5 within the partitions that they change anyway.
//
// # Convergence
//
// Every move lowers the cost of one goal and leaves the earlier ones unchanged, so replanning terminates. The exception
// is a swap for goal 3, whose 2 moves may fall into different calls. Plan starts only the first, which makes the replica
// counts differ by 2 or 3. Goal 2 closes a difference of that size with the move that is best for the bytes, so it
// completes the swap, or finds a better one, and never reverts it. The bounds on an exchange keep small changes in
// partition sizes from reverting it later. A swap for goal 5 starts with both moves, or else only if goal 2 would rank
// its second move above reverting the first.
//
// In a small cluster with even leader counts, goal 2 ranks leaders and the cluster's failover above the bytes. Plan previews
// each exchange and forced swap together with the second move that goal 2 will choose, and starts it only if it lowers the
// costs in that order. An enabling swap raises no cost, and leaves the next call a move that lowers one.
//
// # Traffic and full volumes
//
// Relieve is a separate search, whose moves the caller completes in batches. It first lowers the fullest volumes, then the
// highest loads by handing over leaderships, and only then copies replicas, those first that shed most per byte. A move is
// paired with one in return where the counts or failover need it. It never worsens goal 1, or the cluster's part of goal 5
// beyond its tolerance. Each step leaves both brokers below the giver's former level, so the search terminates.
//
// # Reporting
//
// Imbalance is more tolerant than Plan. It reports a partition that could be on more racks, and 2 brokers whose replica
// or preferred leader counts differ by more than max(h/5, 6*sqrt(h)), where h is the higher count. That bound is at most
// h/2 and at least 1. It also reports a failure that leaves 2 survivors further apart than twice the tolerance of goal 5.
// MissedTarget reports the smaller misses of goal 5.
//
// [CombineTraffic] combines the brokers' measurements into the traffic of each partition.
package rebalance
