// Package tiered tests tiered storage, the backup and a restore, with a directory or an S3 server as the bucket.
package tiered
