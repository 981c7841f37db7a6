// Package replication contains the smoke specs: ISR changes, failover and reassignment under an acks=all producer. It
// also checks the default durability.
//
// disk_specs.go tests disk failures under the partition leader, using ext4 on loop devices.
//
// kcat_specs.go tests compatibility with kcat (librdkafka), a client that shares no code with Highwater.
//
// reassign_specs.go tests partition reassignment, including the race of KAFKA-1097: a removed replica keeps fetching
// from a leader that has not yet seen the removal. An independent observer checks every committed partition change.
//
// topics.go tests the Topic kind and compacted topics with real nodes, a garbage collector and keyed records.
package replication
