package group

import (
	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// These functions read the share states in a backup of OffsetsTopic. They start a partition whose start offset was not
// resolved yet at 0: the source may have resolved it since, and share.auto.offset.reset would skip what followed.

// ParseShareStateKey accepts snapshots and updates, of which the later has the start offset. It returns false for the other
// records of OffsetsTopic.
func ParseShareStateKey(raw []byte) (group string, id ident.TopicPartition, ok bool) {
	key, err := record.DecodeKey(raw)
	id.Index = key.Partition
	copy(id.Topic[:], key.Name)
	return key.Group, id, err == nil && (key.Type == record.ShareState || key.Type == record.ShareUpdate)
}

// ShareStateStart returns the start offset in the value of a share state. As in a shard, that of a malformed one is 0.
func ShareStateStart(value []byte) ident.Offset {
	v, err := decodeShareState(value)
	if err != nil {
		return 0
	}
	return max(v.Start, 0)
}

// ClampShareState changes the value of a share state in place, so that its start offset is at most end. It does not
// have to remove ranges beyond end: those have a leader epoch, to whose end the partition's leader truncates them.
func ClampShareState(value []byte, end ident.Offset) {
	v, err := decodeShareState(value)
	shift := min(max(v.Start, 0), end) - v.Start
	if err != nil || shift == 0 {
		return
	}
	v.Start += shift
	// Ranges are stored relative to the start offset. They keep their size, and become records without a delivery.
	for i, r := range v.Ranges {
		v.Ranges[i] = share.Range{First: r.First + shift, Last: r.Last + shift, Status: share.Available}
	}
	copy(value, record.Encode((*record.ShareStateValue)(&v)))
}

func decodeShareState(value []byte) (s share.State, err error) {
	if err := record.Decode(value, (*record.ShareStateValue)(&s)); err != nil {
		return s, err
	}
	return s, s.Validate()
}
