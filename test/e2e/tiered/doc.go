// Package tiered tests tiered storage, the backup, restore points and restores, with a directory or an S3 server as the bucket.
package tiered
