// Package quota enforces the byte-rate quotas of clients on one broker (KIP-13, KIP-55).
//
// The rules select a client's Limit, the buckets find the window that its bytes count against, and the window computes the
// throttle time. All of them are given the time. A Limiter makes them safe for concurrent use.
package quota
