// Package fairqueue is a controller work queue that shares the workers between ReplicaSets, and orders the requests of
// one ReplicaSet by rank.
package fairqueue
