package points

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Metadata returns the metadata of a point without the erased topics, and the names of those. A missing or corrupt
// object yields ErrNoBackup.
func (c Catalog) Metadata(ctx context.Context, store objstore.Store, p Point) (MetadataBackup, []string, error) {
	x, err := readIndex(ctx, store, p.ID)
	if errors.Is(err, layout.ErrInvalid) {
		err = fmt.Errorf("%w: %w", ErrNoBackup, err)
	}
	if err != nil {
		return MetadataBackup{}, nil, err
	}
	backup, err := x.metadata(ctx, store)
	if err != nil {
		return MetadataBackup{}, nil, err
	}
	var erased []string
	delta := metadata.NewDelta(backup.Image)
	for _, t := range x.Topics {
		if c.Erases(p, t.Name) {
			erased = append(erased, t.Name)
			if err := delta.Replay(&metadata.RemoveTopicRecord{TopicID: t.ID}); err != nil {
				return MetadataBackup{}, nil, fmt.Errorf("%w: %w", ErrNoBackup, err)
			}
		}
	}
	backup.Image = delta.Image(backup.Image.Position())
	return backup, erased, nil
}

// LastWith returns the newest offered point that has all partitions of a topic. It fails at a point that it cannot
// read, rather than silently select an older state.
func (c Catalog) LastWith(ctx context.Context, store objstore.Store, name string) (Point, error) {
	for _, p := range slices.Backward(c.Offered()) {
		if c.Erases(p, name) {
			continue
		}
		x, err := readIndex(ctx, store, p.ID)
		if err != nil {
			return Point{}, fmt.Errorf("the restore point of %s: %w; select another with at", FormatTime(p.AtMs), err)
		}
		t := x.topic(name)
		if t != nil && !slices.ContainsFunc(t.Partitions, func(p partition) bool { return p.Pin == "" }) {
			return p, nil
		}
	}
	return Point{}, fmt.Errorf("%w: no restore point has topic %s", ErrNotInBackup, name)
}

// A Source has the partitions of a backup, for a restore. It is safe for concurrent use.
type Source struct {
	store objstore.Store
	point string
	only  []ident.UUID

	mu sync.Mutex
	// pins is nil until the index has been read.
	pins map[ident.TopicPartition]string
}

// NewSource returns a point, or the current backup if point is empty. To save memory, it can be limited to some topics.
// It makes no request yet.
func NewSource(store objstore.Store, point string, only ...ident.UUID) *Source {
	return &Source{store: store, point: point, only: only}
}

// Partition returns the store of a partition. In that of a point, the pin takes the place of the manifests.
func (s *Source) Partition(id ident.TopicPartition) objstore.Store {
	if s.point == "" {
		return partitionStore(s.store, id)
	}
	return pinView{partitionStore(s.store, id), s, id}
}

// Omitted returns the partitions of a topic that a point lacks, and none for the current backup.
func (s *Source) Omitted(ctx context.Context, topic *metadata.Topic) (indexes []int32, err error) {
	if s.point == "" {
		return nil, nil
	}
	for index := range topic.Partitions() {
		key, err := s.pinKey(ctx, ident.TopicPartition{Topic: topic.ID, Index: index})
		if err != nil {
			return nil, err
		}
		if key == "" {
			indexes = append(indexes, index)
		}
	}
	return indexes, nil
}

// pinKey returns "" for a partition that the point omits.
func (s *Source) pinKey(ctx context.Context, id ident.TopicPartition) (string, error) {
	s.mu.Lock()
	pins := s.pins
	s.mu.Unlock()
	if pins == nil {
		x, err := readIndex(ctx, s.store, s.point)
		if err != nil {
			return "", err
		}
		pins = map[ident.TopicPartition]string{}
		for _, t := range x.Topics {
			for i := 0; i < len(t.Partitions) && (s.only == nil || slices.Contains(s.only, t.ID)); i++ {
				pins[ident.TopicPartition{Topic: t.ID, Index: int32(i)}] = t.Partitions[i].Pin
			}
		}
		s.mu.Lock()
		s.pins = pins
		s.mu.Unlock()
	}
	if pins[id] == "" {
		return "", nil
	}
	return layout.PinsDir + pins[id], nil
}

// pinView shows a pin as the only manifest of its partition. A restore only reads it.
type pinView struct {
	objstore.Store
	source *Source
	id     ident.TopicPartition
}

func (v pinView) List(ctx context.Context, prefix string, visit func(objstore.Object) bool) error {
	if !strings.HasPrefix(prefix, layout.ManifestsDir) {
		return v.Store.List(ctx, prefix, visit)
	}
	key, err := v.source.pinKey(ctx, v.id)
	if key == "" {
		return err
	}
	return v.Store.List(ctx, key, func(o objstore.Object) bool {
		if o.Key == key {
			o.Key = layout.ManifestKey(1)
			visit(o)
		}
		return false
	})
}

func (v pinView) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if strings.HasPrefix(key, layout.ManifestsDir) {
		var err error
		if key, err = v.source.pinKey(ctx, v.id); err != nil {
			return nil, err
		} else if key == "" {
			return nil, objstore.ErrNotFound
		}
	}
	return v.Store.Get(ctx, key, offset, length)
}
