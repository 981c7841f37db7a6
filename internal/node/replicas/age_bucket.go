package replicas

import (
	"context"

	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
)

// bucketRecords is a broker's remoteReader.
type bucketRecords struct {
	env   *host.Env
	tiers *tiers
}

func (b bucketRecords) index(ctx context.Context, from remoteOffset) (index *remoteIndex, err error) {
	err = b.read(ctx, from, func(ctx context.Context, h archive.History) error {
		before, blocks, err := h.BlocksFrom(ctx, from.offset)
		index = &remoteIndex{before: remoteBlock{before.End, before.MaxTimestamp}, blocks: make([]remoteBlock, min(len(blocks), maxIndexedBlocks))}
		for i := range index.blocks {
			index.blocks[i] = remoteBlock{blocks[i].End, blocks[i].MaxTimestamp}
		}
		return err
	})
	return index, err
}

func (b bucketRecords) record(ctx context.Context, from remoteOffset) (record remoteRecord, err error) {
	err = b.read(ctx, from, func(ctx context.Context, h archive.History) (err error) {
		record.end = h.End
		record.timestamp, record.found, err = h.NextTimestamp(ctx, from.offset, from.committed, b.env.Decompression.BackgroundJob(ctx))
		return err
	})
	return record, err
}

func (b bucketRecords) read(ctx context.Context, from remoteOffset, f func(context.Context, archive.History) error) error {
	err := b.tiers.withHistory(ctx, from.id, f)
	if err != nil {
		b.env.Logger.Debug("failed to read the timestamp of a tiered record",
			"topicID", from.id.Topic, "index", from.id.Index, "offset", from.offset, "error", err)
	}
	return err
}
