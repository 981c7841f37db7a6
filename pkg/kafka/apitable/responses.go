package apitable

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const neverFlexible = math.MaxInt16

// entries is an array of structs in a response, which needs no memory but that of the decoded entry.
func entries(fields ...Field) Field { return array(fields...).costing(160) }

var (
	brokerIDs        = scalars(i32).costing(4)
	committedOffsets = entries(str, entries(i32, i64, i32, str, i16))
)

// Responses has the APIs and versions that a broker uses as the client of another cluster.
var Responses = map[kmsg.Key]Layout{
	kmsg.ApiVersions:      versions(0, 0).flexible(neverFlexible).of(i16, entries(i16, i16, i16)),
	kmsg.SASLHandshake:    versions(1, 1).flexible(neverFlexible).of(i16, scalars(str)),
	kmsg.SASLAuthenticate: versions(0, 1).flexible(neverFlexible).of(i16, str, rawBytes, i64.from(1)),
	kmsg.Metadata: versions(7, 12).flexible(9).of(i32, entries(i32, str, i32, str), str, i32,
		entries(i16, str, uuid.from(10), i8, entries(i16, i32, i32, i32, brokerIDs, brokerIDs, brokerIDs), i32.from(8)), i32.from(8).upTo(10)),
	kmsg.Fetch: versions(11, 13).flexible(12).of(i32, i16, i32,
		entries(str.upTo(12), uuid.from(13), entries(i32, i16, i64, i64, i64, entries(i64, i64), i32, rawBytes).costing(256))),
	kmsg.ListOffsets:     versions(4, 5).flexible(neverFlexible).of(i32, entries(str, entries(i32, i16, i64, i64, i32))),
	kmsg.DescribeConfigs: versions(1, 2).flexible(neverFlexible).of(i32, entries(i16, str, i8, str, entries(str, str, i8, i8, i8, entries(str, str, i8)))),
	kmsg.DescribeACLs:    versions(1, 1).flexible(neverFlexible).of(i32, i16, str, entries(i8, str, i8, entries(str, str, i8, i8))),
	kmsg.ListGroups:      versions(1, 2).flexible(neverFlexible).of(i32, i16, entries(str, str)),
	kmsg.OffsetFetch: versions(5, 8).flexible(6).of(i32, committedOffsets.upTo(7), i16.upTo(7),
		entries(str, committedOffsets, i16).from(8)),
	// Version 1 would make the source compute the lag.
	kmsg.DescribeShareGroupOffsets: versions(0, 0).of(i32,
		entries(str, entries(str, uuid, entries(i32, i64, i32, i16, str)), i16, str)),
}
