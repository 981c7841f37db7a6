// Package placer assigns replicas to brokers, one partition at a time. The controller uses it for new partitions, and
// the operator when a replication factor changes. It is pure and deterministic.
//
// When a leader fails, the controller elects the first in-sync replica in assignment order. The second replica of a
// partition is therefore the successor of its preferred leader, and the successors decide which brokers take the load of
// a failed one.
//
// A partition is placed in 3 steps:
//
//  1. The leader is the live broker with the fewest preferred leaders.
//  2. The followers are live brokers, in the racks with the fewest replicas of the partition, with the fewest replicas.
//  3. The successor is the broker that succeeds this leader least often. It may take the place of a follower from step 2
//     if the racks stay as well spread and it has few more replicas than that follower.
//
// Steps 1 and 2 compare the counts of the topic first and those of the cluster second. Leader counts that differ by 1 and
// successor counts that differ by 1 leave the survivors of any single failure within 2 leaders of each other.
package placer
