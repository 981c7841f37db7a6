// Package observed defines Snapshot, the state that the steps of a reconciliation read, and the queries that several
// steps share. It writes nothing to the API server or the cluster.
package observed
