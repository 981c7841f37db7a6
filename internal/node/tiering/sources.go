package tiering

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// sources finds the backup that a partition is restored from. It is safe for concurrent use.
type sources struct {
	o *Options

	mu sync.Mutex
	// opened has the source of each singly restored topic, and under the zero id that of the cluster.
	opened map[ident.UUID]*points.Source
}

func newSources(o *Options) *sources { return &sources{o: o, opened: map[ident.UUID]*points.Source{}} }

// of returns nil for a partition without a source. It makes no request.
func (s *sources) of(image *metadata.Image, id ident.TopicPartition) objstore.Store {
	if origin, single := marks.OriginOf(image, id.Topic); single {
		return s.inOrigin(id.Topic, origin, ident.TopicPartition{Topic: origin.TopicID, Index: id.Index})
	}
	if s.o.Source == nil {
		return nil
	}
	imported, _ := marks.Imported(image)
	return s.cached(ident.UUID{}, s.o.Source, imported.Point).Partition(id)
}

// inOrigin returns a partition of the backup that a topic is restored from: one of its source, or of the group offsets.
func (s *sources) inOrigin(topic ident.UUID, origin marks.Origin, id ident.TopicPartition) objstore.Store {
	store, err := s.o.Open(origin.Bucket, origin.Prefix)
	if err != nil { // The controller has opened it, so this node's bucket differs.
		return nil
	}
	return s.cached(topic, store, origin.Source.Point, origin.TopicID, origin.OffsetsID).Partition(id)
}

// cached lets all partitions share one read of a restore point's index.
func (s *sources) cached(key ident.UUID, store objstore.Store, point string, only ...ident.UUID) *points.Source {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.opened[key] == nil {
		s.opened[key] = points.NewSource(store, point, only...)
	}
	return s.opened[key]
}

func (s *sources) forget(topic ident.UUID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.opened, topic)
}

// withoutSequences is archive.Restore.Rewrite for a single topic, whose producers may still be running. Their sequence
// numbers start over in the new topic, so its leader could take a new batch for a retry of a restored one, and drop it.
// Transactional batches keep their producer, which their markers refer to.
func withoutSequences(_ context.Context, batches []byte) ([]byte, error) {
	const producerAt, sequenceAt, sequenceEnd = 43, 53, 57
	for rest := batches; len(rest) > 0; {
		one, after, h, err := batch.Next(rest)
		if err == nil {
			err = batch.VerifyCRC(one, h)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", layout.ErrInvalid, err)
		}
		rest = after
		if !h.HasProducer() || h.IsControl() {
			continue
		}
		from := producerAt
		if h.IsTransactional() {
			from = sequenceAt
		}
		for i := from; i < sequenceEnd; i++ {
			one[i] = 0xff // -1
		}
		updateCRC(one)
	}
	return batches, nil
}

func updateCRC(one []byte) {
	binary.BigEndian.PutUint32(one[batch.CRCStart-4:], batch.UpdateCRC(0, one[batch.CRCStart:]))
}
