package points

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
)

// suspects reads the reported objects again for one collection or draft, because a report may be wrong or outdated.
// Different partitions may use it concurrently.
type suspects struct {
	store   objstore.Store
	reports Suspects

	mu sync.Mutex
	// invalid has the result of each read, by key and by the offsets that a manifest uses of the object.
	invalid map[string]map[layout.Range]bool
}

func newSuspects(store objstore.Store) *suspects {
	return &suspects{store: store, invalid: map[string]map[layout.Range]bool{}}
}

// list loads the current reports. It must not run concurrently with other methods.
func (s *suspects) list(ctx context.Context) (err error) {
	s.reports, err = ListSuspects(ctx, s.store)
	return err
}

// confirm reports whether an object is a suspect, and read finds it missing or corrupt.
func (s *suspects) confirm(key string, offsets layout.Range, read func() error) (bool, error) {
	if !s.reports.Has(key) {
		return false, nil
	}
	return s.readOnce(key, offsets, read)
}

// readOnce reports whether read finds an object missing or corrupt, and remembers the result.
func (s *suspects) readOnce(key string, offsets layout.Range, read func() error) (bool, error) {
	s.mu.Lock()
	invalid, known := s.invalid[key][offsets]
	s.mu.Unlock()
	if known {
		return invalid, nil
	}
	err := read()
	if invalid = errors.Is(err, layout.ErrInvalid) || errors.Is(err, ErrNoBackup); err != nil && !invalid {
		return false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.invalid[key] == nil {
		s.invalid[key] = map[layout.Range]bool{}
	}
	s.invalid[key][offsets] = invalid
	return invalid, nil
}

// confirmExtent is confirm for the part of an object or page that a manifest uses. An object that the manifest records as
// unreadable is a suspect even without a report. It is read too, because a pin does not change when it is put back.
func (s *suspects) confirmExtent(ctx context.Context, id ident.TopicPartition, m *layout.Manifest, e layout.Extent) (bool, error) {
	if len(s.reports)+len(m.Unreadable) == 0 || e.End <= m.Start {
		return false, nil
	}
	key := layout.PartitionDir(id) + e.Key()
	if !s.reports.Has(key) && !slices.ContainsFunc(m.Unreadable, layout.Ranges{e.Range()}.Contains) {
		return false, nil
	}
	used := layout.Range{From: max(e.Base, m.Start), Below: e.End}
	return s.readOnce(key, used, func() error { return verifier(s.store, id, &layout.Manifest{Start: m.Start}).Verify(ctx, e) })
}

// obsolete returns the keys of the reports that have served their purpose. That of an extent which no offered point
// uses stays while the object exists, because the partition's leader may not have seen it yet.
func (s *suspects) obsolete(ctx context.Context) (keys []string, err error) {
	for _, key := range slices.Sorted(maps.Keys(s.reports)) {
		results := slices.Collect(maps.Values(s.invalid[key]))
		needed := slices.Contains(results, true)
		if _, _, isExtent := ParseExtentKey(key); isExtent && len(results) == 0 {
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

// confirmNamed returns the offsets of those of the named objects that a manifest lists, and that are missing or corrupt.
func (s *suspects) confirmNamed(ctx context.Context, id ident.TopicPartition, m *layout.Manifest, names []string) (layout.Ranges, error) {
	var ranges layout.Ranges
	for _, name := range names {
		e, listed, err := verifier(s.store, id, m).Extent(ctx, name)
		if err != nil && !errors.Is(err, layout.ErrInvalid) { // The leader's sweep finds a lost page.
			return nil, err
		} else if !listed {
			continue
		}
		if invalid, err := s.confirmExtent(ctx, id, m, e); err != nil {
			return nil, err
		} else if invalid {
			ranges = append(ranges, e.Range())
		}
	}
	return ranges, nil
}
