// Package tiering turns the nodes' reports on the bucket into the status of tiered storage, the backup and a restore. The
// operator never connects to the bucket itself.
package tiering
