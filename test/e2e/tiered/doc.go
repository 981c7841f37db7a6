// Package tiered tests tiered storage, the backup and a restore, with a directory as the bucket.
package tiered
