// Package metabackup keeps snapshots of a cluster's metadata in its bucket, under metadata/.
//
// An object is a header, a KRaft snapshot, and the CRC-32C of both. All integers are big-endian:
//
//	magic        4 bytes, "HWMB"
//	version      uint16, 1
//	cluster id   16 bytes
//	time         int64, in ms since 1970
//	end offset   int64, of the snapshot
//	epoch        int32, of the snapshot
//	snapshot     as in a .checkpoint file, without voters or compression
//	checksum     uint32
//
// Its key is metadata/snapshots/OFFSET-TIME, with the offset of the last record and the time in 20 digits each. The newest
// metadata therefore sorts last, even if a stale broker writes later.
package metabackup
