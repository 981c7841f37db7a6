// Package copies tests the copies of a cluster's records: in another cluster, and in a bucket.
//
// mirror_specs.go tests the Mirror kind between 2 ReplicaSets: a forced failover, a failback and a scale-down.
//
// tiered_specs.go tests tiered storage, the backup, restore points and restores, with a directory or an S3 server as
// the bucket.
package copies
