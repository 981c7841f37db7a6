// Package membudget divides a node's memory limit among the uses that clients can influence.
//
// The package only counts bytes; it allocates nothing. A Pool is for short-lived reservations that callers wait for,
// and a Quota is for long-lived state that is dropped or rejected when there is no room. To rule out deadlock, a
// request waits for pools in one order: Bodies, then Decoded or Fetches, then Responses or Decompression.
//
// Small (up to 1/1024 of a pool), medium (up to 1/64) and large reservations queue separately, each with a guaranteed
// share. Within a queue, smaller ones overtake larger ones for a bounded number of bytes. One reservation can take at
// most 13/16 of a pool, even if that exceeds its principal's share.
//
// # Charges
//
//   - A partition of a fetch or a fetch session: 1.25 KiB. Under pressure, fetches delayed for 500 ms respond early,
//     and sessions idle for 2 minutes are evicted.
//   - An ACL: 640 bytes plus its text. The configs of a group: 256 bytes plus their text.
//   - A producer in a partition: 320 bytes. When the quota is full, entries idle for 15 minutes expire, and then the
//     partitions with the most producers evict their least recent until a quarter is free. Principals have no shares,
//     because the log names none. Open transactions are never evicted, and can overdraw the quota.
//   - A cached page of a manifest: 8.5 KiB. Pages and indexes can be evicted once unused for 5 s. If they leave no room
//     for a block, or a batch exceeds half of the pool for remote reads, that pool is overdrawn.
//
// # Outside the pools
//
// The shares add up to about the limit. They are ceilings from conservative estimates, and omit:
//
//   - Replicas, with up to 1/8 of the limit, and the indexes of active segments.
//   - The compaction key map, with 1/32 (by default at most 128 MiB), an eighth of that for small logs, and one batch.
//   - Cached segment indexes, with 1/32 (at most 64 MiB), and batches loaded for their timestamps, with 1/64.
//   - A follower's fetch responses: 4 MiB, or 1 larger batch, for each connection.
//   - Socket buffers, which count against the container, and the record buffers of TLS.
//   - The manifest of each led partition: about 100 bytes for each page and each of its newest and oldest 64 objects.
//   - 1 block for each remote lookup and restore, and the metadata while it is backed up.
//
// With an explicit or cgroup limit, the node sets Go's soft limit to 75% of it, unless GOMEMLIMIT is set. Unless GOGC
// is set, it varies that between 25 and 100, lower while most of the heap is record buffers.
package membudget
