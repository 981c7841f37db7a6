// Package transactions raises the features transaction.version and highwater.acl.version to the levels in the spec, and
// finds nodes that run a release without support for the cluster's levels. It never lowers a level: such a release would
// expose aborted records, or ignore ACLs.
package transactions
