package points

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
)

// This file records in the bucket which of a cluster's objects a read has found missing or corrupt. A listing shows no
// corruption, and the reader is rarely the broker that can act on it.
//
// A report is an object named after the suspect. It is only a hint, so any broker may add one at any time:
//
//  1. The partition's leader reads the object again, and uploads its records again if it has them.
//  2. The keeper of the restore points reads it again at every check, and marks the points that use it as damaged.
//  3. The keeper removes the report once the object is intact, or gone and no longer needed.
//
// Every store has the cluster's prefix as its root.

const dir = "suspects/"

// MaxSuspects limits the reports that are read.
const MaxSuspects = 10_000

// Suspects has the time of each report, by the key of its suspect.
type Suspects map[string]time.Time

// AddSuspect reports the object with a key.
func AddSuspect(ctx context.Context, store objstore.Store, key string) error {
	if err := store.Create(ctx, dir+key, []byte("highwater-suspect 1\n")); !errors.Is(err, objstore.ErrExists) {
		return err
	}
	return nil
}

// RemoveSuspect deletes the report of a key.
func RemoveSuspect(ctx context.Context, store objstore.Store, key string) error {
	return store.Delete(ctx, dir+key)
}

// ListSuspects returns the current reports.
func ListSuspects(ctx context.Context, store objstore.Store) (Suspects, error) {
	reports := Suspects{}
	err := store.List(ctx, dir, func(o objstore.Object) bool {
		reports[strings.TrimPrefix(o.Key, dir)] = o.Modified
		return len(reports) < MaxSuspects
	})
	return reports, err
}

// Has reports whether the object with a key is a suspect.
func (r Suspects) Has(key string) bool {
	_, reported := r[key]
	return reported
}

// Extents returns the names of the suspects that are records or pages, by partition.
func (r Suspects) Extents() map[ident.TopicPartition][]string {
	names := map[ident.TopicPartition][]string{}
	for key := range r {
		if id, name, ok := ParseExtentKey(key); ok {
			names[id] = append(names[id], name)
		}
	}
	return names
}

// ParseExtentKey returns false for a key outside a partition's layout.DataDir.
func ParseExtentKey(key string) (id ident.TopicPartition, name string, ok bool) {
	parts := strings.Split(strings.TrimPrefix(key, layout.TopicsDir), "/")
	if len(parts) != 4 {
		return id, "", false
	}
	topic, _ := ident.ParseUUID(parts[0])
	index, _ := strconv.ParseUint(parts[1], 10, 31)
	id, name = ident.TopicPartition{Topic: topic, Index: int32(index)}, parts[3]
	return id, name, key == layout.PartitionDir(id)+layout.DataDir+name
}
