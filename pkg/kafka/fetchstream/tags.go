package fetchstream

import (
	"encoding/binary"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// The tags are far above Kafka's, which count up from 0.
const (
	logStartPending uint32 = 10_000 + iota
	corruptBelow
	tombstonesRemovedBelow
	tombstonesHeldFrom
	basisEnd
	basisEpoch
	uploaded
	uploadsLostBelow
	window
	heldNanos
	stream
	spanFrom
	spanNext
	backlog
	relayed
	objectKey
	objectChecksum
	objectAt
	objectBytes
)

// SetLogStartPending adds replication.FetchPosition.LogStartPending to a request.
func SetLogStartPending(tags *kmsg.Tags, pending ident.Offset) {
	if pending > 0 {
		set(tags, logStartPending, pending)
	}
}

// LogStartPending returns what SetLogStartPending added, or 0.
func LogStartPending(tags *kmsg.Tags) ident.Offset {
	pending, _ := get(tags, logStartPending)
	return pending
}

// SetCompactionBasis adds replication.FetchPosition.CompactionBasis to a request.
func SetCompactionBasis(tags *kmsg.Tags, basis replication.EpochEnd) {
	if basis.End > 0 {
		set(tags, basisEnd, basis.End)
		set(tags, basisEpoch, ident.Offset(basis.Epoch))
	}
}

// CompactionBasis returns what SetCompactionBasis added, or the zero value.
func CompactionBasis(tags *kmsg.Tags) replication.EpochEnd {
	end, _ := get(tags, basisEnd)
	epoch, ok := get(tags, basisEpoch)
	if !ok || epoch > math.MaxInt32 {
		return replication.EpochEnd{}
	}
	return replication.EpochEnd{Epoch: ident.Epoch(epoch), End: end}
}

// SetLeaderLog adds l to a response.
func SetLeaderLog(tags *kmsg.Tags, l replication.LeaderLog) {
	if l.ReportsCorruption {
		set(tags, corruptBelow, l.CorruptBelow)
	}
	if l.TombstonesRemovedBelow > 0 {
		set(tags, tombstonesRemovedBelow, l.TombstonesRemovedBelow)
	}
	if l.Hold.Active {
		set(tags, tombstonesHeldFrom, l.Hold.From)
	}
	if l.Uploaded > 0 {
		set(tags, uploaded, l.Uploaded)
	}
	if l.UploadsLostBelow > 0 {
		set(tags, uploadsLostBelow, l.UploadsLostBelow)
	}
	SetCompactionBasis(tags, l.CompactionBasis)
}

// LeaderLog returns what SetLeaderLog added.
func LeaderLog(tags *kmsg.Tags) (l replication.LeaderLog) {
	l.CorruptBelow, l.ReportsCorruption = get(tags, corruptBelow)
	l.TombstonesRemovedBelow, _ = get(tags, tombstonesRemovedBelow)
	l.Hold.From, l.Hold.Active = get(tags, tombstonesHeldFrom)
	l.Uploaded, _ = get(tags, uploaded)
	l.UploadsLostBelow, _ = get(tags, uploadsLostBelow)
	l.CompactionBasis = CompactionBasis(tags)
	return l
}

func set[T ~int64](tags *kmsg.Tags, tag uint32, o T) {
	tags.Set(tag, binary.BigEndian.AppendUint64(nil, uint64(o)))
}

// get treats a malformed value as absent.
func get(tags *kmsg.Tags, tag uint32) (o ident.Offset, ok bool) {
	if tags.Len() == 0 {
		return 0, false
	}
	tags.Each(func(t uint32, value []byte) {
		if t == tag && len(value) == 8 && value[0] < 0x80 {
			o, ok = ident.Offset(binary.BigEndian.Uint64(value)), true
		}
	})
	return o, ok
}
