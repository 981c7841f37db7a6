// Package features brings transaction.version, highwater.acl.version and highwater.share.version to the levels in the
// spec, and finds nodes that run a release without support for the cluster's levels. It lowers only the last: a release
// without the others would expose aborted records, or ignore ACLs.
package features
