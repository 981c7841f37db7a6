// Package fetcher replicates partitions from their leaders.
//
// Each leader has a loop for each Lane, with its own fetch session, connections and byte limits, so that a slow leader,
// a large response or a flush delays no other partitions. fetchers.go assigns replicas to loops, loop.go decides when a
// request is sent, request.go builds it, and response.go passes the result to the replicas. pipeline.go has what a
// loop adds if its leader is far away.
//
// The lock order is a loop's mutex, a replica's mutex, the mutex of Fetchers.
package fetcher
