package kraft

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/internal/node/recovery"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// Position returns this node's view of the quorum and the end of its log.
func (m *Member) Position() recovery.Position {
	q := m.quorum
	q.mu.Lock()
	defer q.mu.Unlock()
	return recovery.PositionOf(m.cfg.ClusterID, replicaKey(&m.cfg), q.exec.Core(), q.exec.EndOffset())
}

// ImageAtLogEnd returns the metadata after every record in this node's log, except an open transaction. It includes
// records above the high watermark, which a restarted node does not know and which any node learns late.
func (m *Member) ImageAtLogEnd() (*metadata.Image, error) {
	applied := m.publisher.image()
	before := m.Position()
	if before.Leader != ident.NoNode {
		return nil, recovery.ErrLeaderAlive
	}
	image, err := replay(applied, before.LogEnd.Offset, m.quorum.readUncommitted)
	if m.Position().LogEnd != before.LogEnd {
		return nil, errors.New("the metadata log changed while it was read; try again")
	}
	return image, err
}

// replay applies the records between an image and the offset end. read returns whole batches, beginning with the one
// that contains an offset.
func replay(image *metadata.Image, end ident.Offset, read func(from ident.Offset) ([]byte, error)) (*metadata.Image, error) {
	loader := metadata.NewLoader(image, -1)
	for loader.NextOffset() < end {
		from := loader.NextOffset()
		raw, err := read(from)
		if err != nil {
			return nil, fmt.Errorf("read the metadata log at offset %d: %w", from, err)
		}
		for b, err := range metadata.ReadBatches(raw) {
			if err != nil {
				return nil, err
			}
			// An image ends inside a batch if a transaction begins there.
			if skip := loader.NextOffset() - b.BaseOffset; skip > 0 && int(skip) < len(b.Records) {
				b.BaseOffset, b.Records = b.BaseOffset+skip, b.Records[skip:]
			}
			if err := loader.Load(b); err != nil {
				return nil, err
			}
		}
		if loader.NextOffset() == from {
			return nil, fmt.Errorf("the metadata log ends at offset %d, expected %d", from, end)
		}
	}
	_, image = loader.Publish()
	return image, nil
}

func (q *quorum) readUncommitted(from ident.Offset) ([]byte, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if from < q.exec.Log().StartOffset() {
		return nil, errors.New("the node has not applied its latest snapshot yet; try again")
	}
	chunk, err := q.exec.Log().Read(from, readBytes, q.exec.EndOffset(), true)
	if err != nil {
		return nil, err
	}
	defer chunk.Release()
	return chunk.AppendTo(nil)
}

// crossesRecovery reports whether an install takes a survivor from a lost quorum to its successor.
func crossesRecovery(install raft.Install) bool {
	return install.FromEpoch > 0 && install.Snapshot.Epoch-install.FromEpoch >= recovery.EpochGap
}
