// Package scaledown removes the nodes that the spec no longer has. A broker is marked in the status, emptied,
// unregistered and stopped, in that order, one broker at a time. That is the same whether spec.removedBrokers names it or
// spec.replicas has fallen, except that a named one waits for its replacement, and may not leave a single rack.
//
// A running broker must confirm that it has deleted its replicas, which can take 20 s. The controller can still place a
// new partition on it; that is moved too, and the broker is restarted if it has stopped.
//
// With a replication factor of 2, an even failover takes a bounded search whose plan is only in memory. An operator
// restart, an unavailable broker or growing partitions can therefore end 1 above the target, which Balanced reports.
package scaledown
