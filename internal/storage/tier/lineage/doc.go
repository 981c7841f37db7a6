// Package lineage keeps a cluster that has started on older volumes from changing its bucket. ADR 46 gives the reasons.
//
// Each broker keeps a marker in the bucket, with the history of its metadata and a count that its volume also has.
// After it starts, a [Guard] reads the markers before the broker writes anything:
//
//   - If the newest marker is of another history, the voters' volumes are old, and no broker may write.
//   - If the broker's own marker has a higher count than its volume, that volume is old. This alone is harmless, as a
//     follower catches up. The broker may upload a partition once its replica has all records of the manifest, and
//     may write nothing while it leads a partition that lacks some.
//
// No finding is stored. The evidence stays until it is resolved, so each restart finds it again.
package lineage
