// Package archive keeps one partition's records in a bucket. ADR 43 gives the reasons for its rules.
//
// An [Archiver] runs on the leader, for one leader epoch. Its methods block on the store, but it has no clock or goroutine, so
// the simulator runs it unchanged. A [History] reads what a manifest lists.
//
// The invariants:
//
//   - The manifest with the highest sequence number is the truth. Each is written with create-if-absent, and a leader writes one
//     before anything else, so its predecessor's next write fails.
//   - A manifest lists only records that were committed and stable in its writer's log. It has no gap.
//   - Replicas learn that records are uploaded only after a manifest lists them, and objects are deleted only after one no
//     longer does. No object is deleted while a pin of a restore point lists it (ADR 47).
//   - No replica drops a record that the bucket is known to have lost, and the leader checks before it drops any.
//   - A transaction whose records are listed keeps its outcome in every log that continues the manifest.
//   - A leader that may lack committed records continues the bucket's history before it serves. Any other difference between its
//     log and the bucket is resolved in favour of the log, because it may have acknowledged those records.
package archive
