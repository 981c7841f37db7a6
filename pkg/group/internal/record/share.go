package record

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/share"
)

// ShareGroupValue is Kafka's ShareGroupMetadataValue.
type ShareGroupValue struct {
	Epoch        int32
	MetadataHash int64
	// Owner is in the field journal.OwnerTag.
	Owner string
}

func (v *ShareGroupValue) appendTo(b []byte) []byte {
	b = kbin.AppendInt64(kbin.AppendInt32(b, v.Epoch), v.MetadataHash)
	return appendTagged(b, journal.OwnerTag, []byte(v.Owner))
}

func (v *ShareGroupValue) readFrom(r *kbin.Reader) {
	*v = ShareGroupValue{Epoch: r.Int32(), MetadataHash: r.Int64()}
	readTagged(r, journal.OwnerTag, func(r *kbin.Reader) { v.Owner = string(r.Src) })
}

// ShareMemberValue is Kafka's ShareGroupMemberMetadataValue.
type ShareMemberValue struct {
	RackID               *string
	ClientID, ClientHost string
	Topics               []string // sorted and distinct
}

func (v *ShareMemberValue) appendTo(b []byte) []byte {
	b = kbin.AppendCompactNullableString(b, v.RackID)
	b = kbin.AppendCompactString(kbin.AppendCompactString(b, v.ClientID), v.ClientHost)
	return appendNoTags(appendArray(b, v.Topics, kbin.AppendCompactString))
}

func (v *ShareMemberValue) readFrom(r *kbin.Reader) {
	*v = ShareMemberValue{
		RackID: r.CompactNullableString(), ClientID: r.CompactString(), ClientHost: r.CompactString(),
		Topics: slices.Compact(slices.Sorted(slices.Values(readArray(r, (*kbin.Reader).CompactString)))),
	}
	readTags(r, nil)
}

// ShareStateValue is a group's state in one partition, or an update of it. Each range is stored as its distance from the
// start offset, its length minus 1, its status and its delivery count.
type ShareStateValue share.State

func (v *ShareStateValue) appendTo(b []byte) []byte {
	b = kbin.AppendInt64(kbin.AppendInt32(kbin.AppendInt32(b, v.Version), int32(v.LeaderEpoch)), int64(v.Start))
	return appendNoTags(appendArray(b, v.Ranges, func(b []byte, r share.Range) []byte {
		b = kbin.AppendUvarint(kbin.AppendUvarint(b, uint32(r.First-v.Start)), uint32(r.Last-r.First))
		return kbin.AppendInt8(kbin.AppendInt8(b, int8(r.Status)), int8(r.Deliveries))
	}))
}

func (v *ShareStateValue) readFrom(r *kbin.Reader) {
	*v = ShareStateValue{Version: r.Int32(), LeaderEpoch: ident.Epoch(r.Int32()), Start: ident.Offset(r.Int64())}
	v.Ranges = readArray(r, func(r *kbin.Reader) share.Range {
		first := v.Start + ident.Offset(r.Uvarint())
		last := first + ident.Offset(r.Uvarint())
		return share.Range{First: first, Last: last, Status: share.Status(r.Int8()), Deliveries: int16(r.Int8())}
	})
	readTags(r, nil)
}

// ShareRunValue is a run of a group's archived records in one partition.
type ShareRunValue share.Run

func (v *ShareRunValue) appendTo(b []byte) []byte {
	b = kbin.AppendInt64(kbin.AppendInt64(kbin.AppendInt64(b, int64(v.First)), int64(v.Last)), v.AtMillis)
	return appendNoTags(kbin.AppendInt64(kbin.AppendBool(kbin.AppendInt16(b, v.Deliveries), v.Exhausted), v.Unlisted))
}

func (v *ShareRunValue) readFrom(r *kbin.Reader) {
	*v = ShareRunValue{
		First: ident.Offset(r.Int64()), Last: ident.Offset(r.Int64()), AtMillis: r.Int64(),
		Deliveries: r.Int16(), Exhausted: r.Bool(), Unlisted: r.Int64(),
	}
	readTags(r, nil)
}
