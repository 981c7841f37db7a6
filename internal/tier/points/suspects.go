package points

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/highwater-io/highwater/internal/tier/archive"
	"github.com/highwater-io/highwater/internal/tier/layout"
	"github.com/highwater-io/highwater/internal/tier/metabackup"
	"github.com/highwater-io/highwater/internal/tier/objstore"
	"github.com/highwater-io/highwater/internal/tier/suspect"
	"github.com/highwater-io/highwater/pkg/ident"
)

// suspects reads the reported objects again for one collection, each at most once. Different partitions may use it
// concurrently.
type suspects struct {
	store   objstore.Store
	reports suspect.Reports

	mu sync.Mutex
	// invalid has the result for each key that was read.
	invalid map[string]bool
}

// confirm reports whether an object is a suspect, and read finds it missing or corrupt.
func (s *suspects) confirm(key string, read func() error) (bool, error) {
	if !s.reports.Has(key) {
		return false, nil
	}
	s.mu.Lock()
	invalid, known := s.invalid[key]
	s.mu.Unlock()
	if known {
		return invalid, nil
	}
	err := read()
	if invalid = errors.Is(err, layout.ErrInvalid) || errors.Is(err, metabackup.ErrNoBackup); err != nil && !invalid {
		return false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.invalid[key] = invalid
	return invalid, nil
}

func (s *suspects) confirmExtent(ctx context.Context, id ident.TopicPartition, e layout.Extent) (bool, error) {
	if len(s.reports) == 0 {
		return false, nil
	}
	return s.confirm(layout.PartitionDir(id)+e.Key(), func() error { return verifier(s.store, id, &layout.Manifest{}).Verify(ctx, e) })
}

// obsolete returns the keys of the reports that have served their purpose. That of an extent which no offered point
// uses stays while the object exists, because the partition's leader may not have seen it yet.
func (s *suspects) obsolete(ctx context.Context) (keys []string, err error) {
	for _, key := range slices.Sorted(maps.Keys(s.reports)) {
		needed, read := s.invalid[key]
		if _, _, isExtent := suspect.ParseExtentKey(key); isExtent && !read {
			if err := s.store.List(ctx, key, func(objstore.Object) bool { needed = true; return false }); err != nil {
				return nil, err
			}
		}
		if !needed {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

// suspectedIn returns the offsets of those of the named objects that a manifest lists.
func suspectedIn(ctx context.Context, h archive.History, names []string) (ranges layout.Ranges, err error) {
	for _, name := range names {
		e, listed, err := h.Extent(ctx, name)
		if err != nil && !errors.Is(err, layout.ErrInvalid) { // The leader's sweep finds a lost page.
			return nil, err
		} else if listed {
			ranges = append(ranges, e.Range())
		}
	}
	return ranges, nil
}
