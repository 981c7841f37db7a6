// Package tiering turns the nodes' reports on the bucket into the status of tiered storage, the backup and a restore. The
// operator never connects to the bucket itself: it records the recovery point and its requests in the metadata.
package tiering
