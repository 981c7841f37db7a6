// Package operations tests rolling updates, scaling, drains, volume replacement and hibernation under acks=all
// producers, while the operator is killed at random points.
//
// The operations specs run once per quorum mode on 3 brokers and 3 voters. One acks=all producer per partition writes
// 40 records per second to 10 partitions (replication factor 3, min ISR 2), 7 of which have no Partition object. During
// each operation, the operator gets SIGKILL at 2 points chosen by SEED. The suite then deletes its Lease, which saves
// 15 s.
//
// After each operation, no record has failed, and every acknowledged record is stored once and in order. The suite also
// reads the metadata log: no committed change may leave a partition without a leader or below min ISR. Hibernation and
// the loss of 2 of 3 brokers are exempt from that check.
//
// lifecycle_specs.go tests a ReplicaSet from creation to deletion while pods, hosts and volumes fail, under the
// restricted Pod Security profile and the shipped RBAC rules.
package operations
