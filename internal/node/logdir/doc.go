// Package logdir guards the data and metadata directories. Open locks them and verifies that they belong to this node.
// All I/O then goes through a Dir, which is in one of 3 states:
//
//   - Online.
//   - Full: records have reached the reserve of free space. Admit rejects them, and all other writes continue.
//   - Offline: an operation has failed, so the content of the files is in doubt. All writes are rejected.
//
// A Dir never returns to an earlier state. A Prober detects when the disk is usable again, and the node then restarts in
// the same process. If the disk has no space at all, the Prober removes the ballast file, and the node restarts as full.
//
// [Checkpoints] maintains a data directory's checkpoint files: high watermarks, recovery points, log start offsets and
// cleaner offsets.
package logdir
