// Package placement assigns replicas to brokers, one partition at a time. The controller uses it for new partitions,
// and the operator when a replication factor changes. It is pure and deterministic.
//
// When a broker fails, the controller elects the followers that even out the leaders; see package failover. Placement
// has to make an even election possible. It does so by keeping 1 such election in the assignments: the second replica of
// a partition is the successor of its preferred leader. The controller's choice is at least as even as that one.
//
// A partition is placed in 3 steps:
//
//  1. The leader is the live broker with the fewest preferred leaders.
//  2. The followers are live brokers, in the racks with the fewest replicas of the partition, with the fewest replicas.
//  3. The successor is the broker that succeeds this leader least often. It may take the place of a follower from step 2
//     if the racks stay as well spread and it has few more replicas than that follower.
//
// Steps 1 and 2 compare the counts of the topic first and those of the cluster second, but step 1 keeps even leader
// counts of the cluster even. Leader counts that differ by 1 and successor counts that differ by 1 leave the survivors of
// any single failure within 2 leaders of each other.
package placement
