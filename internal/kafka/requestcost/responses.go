package requestcost

import (
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const neverFlexible = math.MaxInt16

// entries is an array of structs in a response, which needs no memory but that of the decoded entry.
func entries(fields ...field) field { return array(fields...).costing(160) }

var (
	brokerIDs        = scalars(i32).costing(4)
	committedOffsets = entries(str, entries(i32, i64, i32, str, i16))
)

// responseLayouts has the APIs and versions that a broker uses as the client of another cluster.
var responseLayouts = map[kmsg.Key]layout{
	kmsg.ApiVersions:      versions(0, 0).flexible(neverFlexible).of(i16, entries(i16, i16, i16)),
	kmsg.SASLHandshake:    versions(1, 1).flexible(neverFlexible).of(i16, scalars(str)),
	kmsg.SASLAuthenticate: versions(0, 1).flexible(neverFlexible).of(i16, str, rawBytes, i64.from(1)),
	kmsg.Metadata: versions(7, 12).flexible(9).of(i32, entries(i32, str, i32, str), str, i32,
		entries(i16, str, uuid.from(10), i8, entries(i16, i32, i32, i32, brokerIDs, brokerIDs, brokerIDs), i32.from(8)), i32.from(8).upTo(10)),
	kmsg.Fetch: versions(11, 13).flexible(12).of(i32, i16, i32,
		entries(str.upTo(12), uuid.from(13), entries(i32, i16, i64, i64, i64, entries(i64, i64), i32, rawBytes).costing(256))),
	kmsg.ListOffsets:     versions(4, 5).flexible(neverFlexible).of(i32, entries(str, entries(i32, i16, i64, i64, i32))),
	kmsg.DescribeConfigs: versions(1, 2).flexible(neverFlexible).of(i32, entries(i16, str, i8, str, entries(str, str, i8, i8, i8, entries(str, str, i8)))),
	kmsg.ListGroups:      versions(1, 2).flexible(neverFlexible).of(i32, i16, entries(str, str)),
	kmsg.OffsetFetch: versions(5, 8).flexible(6).of(i32, committedOffsets.upTo(7), i16.upTo(7),
		entries(str, committedOffsets, i16).from(8)),
}

// ResponseVersions returns the versions of an API that EstimateResponse knows.
func ResponseVersions(key kmsg.Key) (lowest, highest int16, known bool) {
	l, known := responseLayouts[key]
	return l.minVersion, l.maxVersion, known
}

// EstimateResponse returns the bytes needed to decode a response from an untrusted server, given as its header and body.
func EstimateResponse(key kmsg.Key, version int16, response []byte) (int64, error) {
	l, known := responseLayouts[key]
	if !known || version < l.minVersion || version > l.maxVersion {
		return 0, fmt.Errorf("version %d of %s has no layout", version, key.Name())
	}
	w := walker{in: kbin.Reader{Src: response}, version: version, flexible: version >= l.flexibleFrom, response: true}
	w.in.Int32() // correlation id
	w.skipTaggedFields()
	if w.skipStruct(l.fields); w.err == nil {
		w.err = w.in.Complete()
	}
	return w.cost, w.err
}
