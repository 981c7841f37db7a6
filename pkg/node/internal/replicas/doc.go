// Package replicas hosts a broker's partition replicas. It is the only package that locks a replica.
//
// The Manager opens and removes replicas as metadata changes (metadata.go), fetches from leaders (fetcher.go), proposes
// ISR changes (alterpartition.go), and runs flushes, retention, compaction and checksum scans in the background.
//
// Callers get a Replica from Manager.Hosted. Request handlers use Replica.Append and Watch, which report results
// through callbacks. Coordinators use the blocking Replica.Write and Replica.Read. Neither involves a wire request.
//
// # Lock order
//
// Manager.applying and a fetchLoop's mutex are taken before a Replica's, and only one Replica is locked at a time. The
// mutexes of the workers that a Replica notifies (timers, fetchers, alterPartitionManager and assigner) are taken after
// it, so a worker releases its own before it calls a Replica. Callbacks run with no Replica locked, unless their
// comment says otherwise.
package replicas
