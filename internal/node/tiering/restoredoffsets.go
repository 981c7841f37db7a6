package tiering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxRestoredOffsetBytes limits the offsets that one partition of __consumer_offsets may have for a restored topic.
const maxRestoredOffsetBytes = 16 << 20

// RestoredOffsets returns the groups' offsets for a singly restored topic, from one partition of its source's
// __consumer_offsets.
func (s *Service) RestoredOffsets(ctx context.Context, topic ident.UUID, index int32) (nodeapi.RestoredOffsets, error) {
	origin, restored := marks.OriginOf(s.image.Load().Image, topic)
	if !restored || index < 0 || index >= origin.OffsetsPartitions {
		return nodeapi.RestoredOffsets{}, fmt.Errorf("%w: this broker knows no such restore yet", points.ErrNotInBackup)
	}
	if !s.owned.Load() { // RestoredEnd writes to it.
		return nodeapi.RestoredOffsets{}, errors.New("the bucket is not usable")
	}
	offsets, err := s.restoredOffsets(ctx, topic, origin, index)
	if errors.Is(err, layout.ErrInvalid) {
		return nodeapi.RestoredOffsets{Invalid: err.Error()}, nil
	}
	return nodeapi.RestoredOffsets{Offsets: offsets}, err
}

func (s *Service) restoredOffsets(
	ctx context.Context, topic ident.UUID, origin marks.Origin, index int32,
) ([]nodeapi.RestoredOffset, error) {
	store := s.sources.inOrigin(topic, origin, ident.TopicPartition{Topic: origin.OffsetsID, Index: index})
	if store == nil {
		return nil, errors.New("this broker cannot open the source")
	}
	m, _, err := archive.Latest(ctx, store)
	if err != nil {
		return nil, err
	} else if m == nil {
		return nil, fmt.Errorf("%w: partition %d of the groups' offsets has no manifest", layout.ErrInvalid, index)
	}
	history := archive.History{Manifest: m, Stores: archive.Stores{Own: store, MaxBlockBytes: s.o.Memory.Limit / 4}}
	table := offsetTable{origin: origin, offsets: map[groupPartition]nodeapi.RestoredOffset{}}
	if err := table.load(ctx, history); err != nil {
		// A running source replaces objects, which is no loss.
		if now, _, _ := archive.Latest(ctx, store); now != nil && now.End != m.End {
			return nil, archive.ErrOvertaken
		}
		if key, invalid := archive.InvalidKey(err); invalid {
			s.suspectInSource(origin, ident.TopicPartition{Topic: origin.OffsetsID, Index: index}, key)
		}
		return nil, err
	}
	offsets := slices.SortedFunc(maps.Values(table.offsets), func(a, b nodeapi.RestoredOffset) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Group, b.Group))
	})
	var end ident.Offset
	for i, o := range offsets {
		if i == 0 || offsets[i-1].Partition != o.Partition {
			if end, err = archive.RestoredEnd(ctx, s.stores(ident.TopicPartition{Topic: topic, Index: o.Partition}), false); err != nil {
				return nil, err
			}
		}
		offsets[i].Offset = min(o.Offset, end)
	}
	return offsets, nil
}

type groupPartition struct {
	group     string
	partition int32
}

// offsetTable replays the committed offsets and the share groups' start offsets for one topic.
type offsetTable struct {
	origin  marks.Origin
	offsets map[groupPartition]nodeapi.RestoredOffset
	bytes   int
}

func (t *offsetTable) load(ctx context.Context, h archive.History) error {
	for from := h.Start; from < h.End; {
		batches, next, aborts, err := h.Read(ctx, layout.Selection{From: from, Below: h.End, MaxBytes: layout.BlockBytes, MinOne: true})
		if err != nil {
			return err
		}
		if err := t.replay(batches, aborts); err != nil {
			return fmt.Errorf("%w: the groups' offsets: %w", layout.ErrInvalid, err)
		}
		from = max(next, from+1)
	}
	return nil
}

// replay relies on the bucket having only transactions that have ended.
func (t *offsetTable) replay(batches []byte, aborts []log.Abort) error {
	for len(batches) > 0 {
		one, rest, h, err := nextUncompressed(batches, maxRewrittenBytes)
		if err != nil {
			return err
		}
		batches = rest
		aborted := h.IsTransactional() && slices.ContainsFunc(aborts, func(a log.Abort) bool {
			return a.ProducerID == h.ProducerID && a.First <= h.BaseOffset && h.BaseOffset < a.Marker
		})
		if h.IsControl() || aborted {
			continue
		}
		for record, err := range batch.Records(one) {
			if err == nil {
				err = t.apply(record.Key, record.Value)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *offsetTable) apply(rawKey, rawValue []byte) error {
	o, selected := t.parseKey(rawKey)
	if !selected || o.Partition < 0 || o.Partition >= t.origin.Partitions {
		return nil
	}
	const overhead = 64
	id := groupPartition{o.Group, o.Partition}
	if old, known := t.offsets[id]; known {
		t.bytes -= overhead + len(old.Group) + len(old.Metadata)
		delete(t.offsets, id)
	}
	switch {
	case rawValue == nil:
		return nil
	case o.Share:
		o.Offset = group.ShareStateStart(rawValue)
	default:
		var value kmsg.OffsetCommitValue
		if err := value.ReadFrom(rawValue); err != nil {
			return err
		}
		o.Offset, o.Metadata = ident.Offset(value.Offset), value.Metadata
	}
	t.offsets[id] = o
	t.bytes += overhead + len(o.Group) + len(o.Metadata)
	if t.bytes > maxRestoredOffsetBytes {
		return fmt.Errorf("they exceed %d bytes in one partition", maxRestoredOffsetBytes)
	}
	return nil
}

// parseKey returns false unless a record is a group's position in the topic.
func (t *offsetTable) parseKey(raw []byte) (nodeapi.RestoredOffset, bool) {
	if key, isOffset := parseOffsetKey(raw); isOffset {
		return nodeapi.RestoredOffset{Group: key.Group, Partition: key.Partition}, key.Topic == t.origin.Topic
	}
	name, id, isState := group.ParseShareStateKey(raw)
	return nodeapi.RestoredOffset{Group: name, Partition: id.Index, Share: true}, isState && id.Topic == t.origin.TopicID
}
