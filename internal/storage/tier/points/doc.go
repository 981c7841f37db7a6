// Package points keeps earlier states of a cluster's backup as restore points. ADR 47 gives the reasons for its rules,
// and docs/tiered-format.md the objects.
//
// A [Keeper] creates, thins and checks them. Its methods block on the store but have no clock, so the simulator runs
// them unchanged. Any number of keepers may run at once. A [Source] presents a point to a restore, and [List],
// [Describe] and [VerifyPin] present it to people. Every store has the cluster's prefix as its root.
//
// The invariants:
//
//   - The catalog with the highest number is the truth. A point exists from the commit that lists it.
//   - A listed point's index, metadata, pins and their objects exist and do not change, apart from an erasure.
//   - A point uses only pins that are named after its own catalog, or that the newest point of the previous catalog
//     uses. So an unused pin or index whose number is not above the catalog's can never be used again.
//
// The code in metadata_*.go keeps snapshots of a cluster's metadata in its bucket, under metadata/.
//
// An object is a header, a KRaft snapshot, and the CRC-32C of both. All integers are big-endian:
//
//	magic        4 bytes, "HWMB"
//	version      uint16, 2; version 1 has the same layout
//	cluster id   16 bytes
//	time         int64, in ms since 1970
//	end offset   int64, of the snapshot
//	epoch        int32, of the snapshot
//	snapshot     as in a .checkpoint file, without voters or compression
//	checksum     uint32
//
// Its key is metadata/snapshots/OFFSET-TIME, with the offset of the last record and the time in 20 digits each. The newest
// metadata therefore sorts last, even if a stale broker writes later.
package points
