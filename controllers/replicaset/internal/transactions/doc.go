// Package transactions raises the feature transaction.version to the level in the spec, and finds nodes that run a release
// without support for the cluster's level. It never lowers the level: such a release would expose aborted records.
package transactions
