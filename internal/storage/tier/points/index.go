package points

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

const (
	indexDir = "points/indexes/"
	// metadataDir has a directory for each catalog number, with the backups of the metadata that were written for it.
	metadataDir = "metadata/points/"
	indexMagic  = "highwater-point 1"
	// maxIndexBytes and maxIndexElements allow for about 500,000 partitions.
	maxIndexBytes, maxIndexElements = 64 << 20, 3 << 20
)

// index is the object that describes a point. Its name is the point's id.
type index struct {
	// Point is as of its creation. It is stored without its id, which depends on the content.
	Point Point `json:"point"`
	// MetadataOffset and MetadataAtMs identify the backup of the metadata.
	MetadataOffset ident.Offset `json:"metadataOffset"`
	MetadataAtMs   int64        `json:"metadataAtMs"`
	// Erasures are those of the catalog at the time, in case that is lost.
	Erasures []marks.Erasure `json:"erasures,omitempty"`
	// Topics is sorted by name.
	Topics []topic `json:"topics"`
}

type topic struct {
	Name string     `json:"name"`
	ID   ident.UUID `json:"id"`
	// Cleanup has the configs that delete records, to notice their change.
	Cleanup    string      `json:"cleanup,omitempty"`
	Partitions []partition `json:"partitions"`
}

type partition struct {
	// Pin is empty if the point omits the partition.
	Pin   string       `json:"pin,omitempty"`
	Start ident.Offset `json:"start,omitempty"`
	End   ident.Offset `json:"end,omitempty"`
	Bytes int64        `json:"bytes,omitempty"`
	// Cut is a text that changes whenever the partition loses uploaded records, as in an unclean election.
	Cut string `json:"cut,omitempty"`
}

// readIndex returns an error that wraps layout.ErrInvalid for a missing or corrupt index.
func readIndex(ctx context.Context, store objstore.Store, id string) (*index, error) {
	if _, ok := layout.ParseContentName(id); !ok {
		return nil, fmt.Errorf("%w: %.64q is no id of a restore point", layout.ErrInvalid, id)
	}
	data, err := objstore.Read(ctx, store, indexDir+id, maxIndexBytes)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return nil, fmt.Errorf("%s%s: %w: it is missing", indexDir, id, layout.ErrInvalid)
	case err != nil:
		return nil, err
	case !layout.HasContent(id, data):
		return nil, fmt.Errorf("%s%s: %w: wrong checksum", indexDir, id, layout.ErrInvalid)
	}
	x, err := layout.Unseal[index](indexMagic, data, maxIndexElements)
	if err != nil {
		return nil, fmt.Errorf("%s%s: %w", indexDir, id, err)
	}
	for _, t := range x.Topics {
		if slices.ContainsFunc(t.Partitions, partition.malformed) {
			return nil, fmt.Errorf("%s%s: %w: the name of a pin is malformed", indexDir, id, layout.ErrInvalid)
		}
	}
	x.Point.ID = id
	return &x, nil
}

func (p partition) malformed() bool {
	_, ok := layout.ParseContentName(p.Pin)
	return p.Pin != "" && !ok
}

// topic returns nil for a name that the point lacks.
func (x *index) topic(name string) *topic {
	i, found := slices.BinarySearchFunc(x.Topics, name, func(t topic, name string) int { return strings.Compare(t.Name, name) })
	if !found {
		return nil
	}
	return &x.Topics[i]
}

func metadataDirOf(catalog int64) string { return fmt.Sprintf("%s%d/", metadataDir, catalog) }

func (x *index) metadataKey() string {
	return metadataDirOf(x.Point.number()) + MetadataName(x.MetadataOffset, x.MetadataAtMs)
}

// metadata returns an error that wraps ErrNoBackup if the object is missing or corrupt.
func (x *index) metadata(ctx context.Context, store objstore.Store) (MetadataBackup, error) {
	return MetadataIn(ctx, store, metadataDirOf(x.Point.number()), x.MetadataOffset, x.MetadataAtMs)
}

func partitionStore(store objstore.Store, id ident.TopicPartition) objstore.Store {
	return objstore.WithPrefix(store, layout.PartitionDir(id))
}

// markLoss sets BeforeLoss on the points before the last one, given the indexes of the last 2.
func markLoss(points []Point, previous, newest *index) {
	earlier := points[:len(points)-1]
	for i := max(len(earlier)-pointsBeforeLoss(previous, newest), 0); i < len(earlier); i++ {
		earlier[i].BeforeLoss = true
	}
}

// pointsBeforeLoss returns how many of the previous points may be the last that has some records.
func pointsBeforeLoss(previous, newest *index) (points int) {
	for _, before := range previous.Topics {
		now := newest.topic(before.Name)
		if now == nil || now.ID != before.ID {
			points = 1
			continue
		}
		if now.Cleanup != before.Cleanup { // The previous point read its manifests after its configs, so it may have the loss.
			return 2
		}
		for i, p := range before.Partitions[:min(len(before.Partitions), len(now.Partitions))] {
			if next := now.Partitions[i]; p.Pin != "" && (next.Pin == "" || next.Cut != p.Cut) {
				points = 1
			}
		}
	}
	return points
}
