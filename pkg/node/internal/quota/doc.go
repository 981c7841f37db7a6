// Package quota enforces the byte-rate quotas of clients on one broker (KIP-13, KIP-55).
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
package quota
