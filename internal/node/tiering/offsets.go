package tiering

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

// maxRewrittenBytes limits what a block decompresses to. A coordinator's largest batch has 12 MiB.
const maxRewrittenBytes = 64 << 20

// offsetClamp lowers restored group offsets to the ends of the restored partitions. Partitions are uploaded independently, so a
// group can have read records that the backup lacks, and would skip the new records that get their offsets.
type offsetClamp struct {
	// end returns an offset that a partition reaches. It is 0 for one that was not restored, which may be created later.
	// A share state identifies its topic by id, and the name is then empty.
	end func(ctx context.Context, topic string, id ident.TopicPartition) (ident.Offset, error)
}

func (s *Service) newOffsetClamp() offsetClamp {
	var ends sync.Map // ident.TopicPartition -> ident.Offset
	return offsetClamp{func(ctx context.Context, name string, id ident.TopicPartition) (ident.Offset, error) {
		image := s.image.Load()
		if _, done := marks.Imported(image.Image); !done {
			return 0, errors.New("the metadata has not been restored yet")
		}
		topic, exists := image.Topic(name)
		if name == "" {
			topic, exists = image.TopicByID(id.Topic)
		}
		if exists {
			_, exists = topic.Partition(id.Index)
		}
		if !exists {
			return 0, nil
		}
		id.Topic = topic.ID
		if end, known := ends.Load(id); known {
			return end.(ident.Offset), nil
		}
		_, restoring := marks.RestoreOf(image.Image, topic.Name)
		end, err := archive.RestoredEnd(ctx, s.stores(id), !restoring)
		if errors.Is(err, layout.ErrInvalid) { // That error would blame the objects of the offsets topic.
			return 0, fmt.Errorf("its groups wait for the manifest of %s-%d", topic.Name, id.Index)
		} else if err == nil {
			ends.Store(id, end)
		}
		return end, err
	}}
}

// rewrite returns batches of __consumer_offsets with clamped offsets, and without compression.
func (c offsetClamp) rewrite(ctx context.Context, batches []byte) (out []byte, err error) {
	for len(batches) > 0 {
		one, rest, h, err := nextUncompressed(batches, maxRewrittenBytes-len(out))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", layout.ErrInvalid, err)
		}
		if !h.IsControl() {
			if err := c.clampBatch(ctx, one); err != nil {
				return nil, err
			}
		}
		out, batches = append(out, one...), rest
	}
	return out, nil
}

// nextUncompressed is batch.Next with the first batch verified and decompressed.
func nextUncompressed(batches []byte, maxBytes int) (one, rest []byte, h batch.Header, err error) {
	one, rest, h, err = batch.Next(batches)
	if err == nil {
		err = batch.VerifyCRC(one, h)
	}
	if err == nil && h.Compression() != batch.None {
		one, err = batch.Uncompressed(one, h, maxBytes)
	}
	return one, rest, h, err
}

// parseOffsetKey returns false for the other records of __consumer_offsets.
func parseOffsetKey(raw []byte) (key kmsg.OffsetCommitKey, isOffset bool) {
	isOffset = len(raw) >= 2 && binary.BigEndian.Uint16(raw) <= 1 && key.ReadFrom(raw) == nil
	return key, isOffset
}

// clampBatch changes an uncompressed batch in place.
func (c offsetClamp) clampBatch(ctx context.Context, one []byte) error {
	for record, err := range batch.Records(one) {
		if err != nil {
			return fmt.Errorf("%w: %w", layout.ErrInvalid, err)
		}
		if err := c.clamp(ctx, record.Key, record.Value); err != nil {
			return err
		}
	}
	updateCRC(one)
	return nil
}

// clamp changes the value of a share state or an offset commit. In every version of a commit, the offset follows the
// version. The leader epoch follows it from version 3 on.
func (c offsetClamp) clamp(ctx context.Context, rawKey, value []byte) error {
	if _, id, isState := group.ParseShareStateKey(rawKey); isState && value != nil {
		end, err := c.end(ctx, "", id)
		if err == nil {
			group.ClampShareState(value, end)
		}
		return err
	}
	const offsetAt, epochAt, epochEnd = 2, 10, 14
	be := binary.BigEndian
	key, isOffset := parseOffsetKey(rawKey)
	if !isOffset || len(value) < epochEnd {
		return nil
	}
	end, err := c.end(ctx, key.Topic, ident.TopicPartition{Index: key.Partition})
	if err != nil || ident.Offset(be.Uint64(value[offsetAt:])) <= end {
		return err
	}
	be.PutUint64(value[offsetAt:], uint64(end))
	if be.Uint16(value) >= 3 {
		be.PutUint32(value[epochAt:], ^uint32(0)) // Unknown
	}
	return nil
}
