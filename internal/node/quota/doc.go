// Package quota enforces the quotas of clients on one node (KIP-13, KIP-55, KIP-124, KIP-599).
//
// The rules select a client's Limit, the buckets find the window that its bytes count against, and the window computes the
// throttle time. All of them are given the time. A Limiter makes them safe for concurrent use.
//
// A named user precedes the default user, which precedes an entity without a user. Within each, a named client ID
// precedes the default one, which precedes none. A bucket is shared by the clients that agree in the parts that the
// entity has. Only entities without a client ID apply to an empty one.
//
// The producer quota counts whole requests, including rejected ones, and the consumer quota counts record batches. A
// window has 11 samples of 1 s. Above the quota, the broker responds immediately with a throttle time, and reads
// nothing from the connection for that long (KIP-219):
//
//   - Produce appends the records. The time is the window's bytes divided by the quota, minus the window's length.
//   - Fetch returns no records and reserves nothing. The time lasts until they fit, but at most 1 s.
//
// A fetch returns at most 10 s of the quota, or one batch. A bucket is dropped only after 11 s without traffic, when it
// is empty, so no client can reset one.
//
// The request quota counts the CPU time of handlers in the same kind of window. A request is served in full, and its
// throttle time, at most 1 s, follows from the requests before it. Work in other goroutines is not counted, such as a
// later evaluation of a delayed fetch, a share fetch's reading, or the controller's part of a forwarded request.
//
// The mutation quota is a token bucket of partitions at the active controller, which holds 11 s of the quota. A topic
// is admitted unless the bucket is overdrawn, and the throttle time lasts until it no longer is. Each voter has buckets
// of its own, so a new active controller allows another burst.
package quota
