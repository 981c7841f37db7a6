package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

// ReadPin returns a pin of the partition whose prefix is the store's root. The error wraps layout.ErrInvalid if it is
// missing or corrupt, and then also objstore.ErrNotFound if it is missing.
func ReadPin(ctx context.Context, store objstore.Store, name string) (*layout.Manifest, error) {
	key := layout.PinsDir + name
	data, err := objstore.Read(ctx, store, key, layout.MaxManifestBytes)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return nil, fmt.Errorf("%s: %w: %w", key, layout.ErrInvalid, objstore.ErrNotFound)
	case err != nil:
		return nil, err
	case !layout.HasContent(name, data):
		return nil, fmt.Errorf("%s: %w: wrong checksum", key, layout.ErrInvalid)
	}
	return layout.ParseManifest(data)
}

// ListPins returns the names of a partition's pins.
func ListPins(ctx context.Context, store objstore.Store) (names []string, err error) {
	err = store.List(ctx, layout.PinsDir, func(o objstore.Object) bool {
		name := strings.TrimPrefix(o.Key, layout.PinsDir)
		if _, ok := layout.ParseContentName(name); ok {
			names = append(names, name)
		}
		return true
	})
	return names, err
}

// Pages reads each page of a partition once, however many manifests list it.
type Pages struct {
	Store objstore.Store
	read  map[pageKey]pageResult
}

// pageKey has the end, because a manifest can list only a part of a page.
type pageKey struct {
	name string
	end  int64
}

type pageResult struct {
	objects []layout.Extent
	err     error
}

// Objects returns an object itself, or those of a page.
func (p *Pages) Objects(ctx context.Context, e layout.Extent) ([]layout.Extent, error) {
	key := pageKey{e.Name, int64(e.End)}
	result, known := p.read[key]
	if !known {
		result.objects, result.err = History{Stores: Stores{Own: p.Store}}.objects(ctx, e)
		if p.read == nil {
			p.read = map[pageKey]pageResult{}
		}
		p.read[key] = result
	}
	return result.objects, result.err
}

// pinned is the set of a partition's objects that its pins list.
type pinned struct {
	pages Pages
	// pins has the names of those that were read, and objects the keys that they list.
	pins, objects map[string]bool
	// doubtful is set if a pin or one of its pages is corrupt, so that any object may be needed.
	doubtful bool
}

func newPinned(store objstore.Store) *pinned {
	return &pinned{pages: Pages{Store: store}, pins: map[string]bool{}, objects: map[string]bool{}}
}

func (p *pinned) has(key string) bool { return p.doubtful || p.objects[key] }

// update adds the pins that exist now.
func (p *pinned) update(ctx context.Context) error {
	names, err := ListPins(ctx, p.pages.Store)
	if err != nil {
		return err
	}
	for _, name := range names {
		if p.pins[name] {
			continue
		}
		if err := p.add(ctx, name); errors.Is(err, layout.ErrInvalid) {
			p.doubtful = true
		} else if err != nil {
			return err
		}
		p.pins[name] = true
	}
	return nil
}

func (p *pinned) add(ctx context.Context, name string) error {
	m, err := ReadPin(ctx, p.pages.Store, name)
	if errors.Is(err, objstore.ErrNotFound) { // Its last restore point has just been removed.
		return nil
	} else if err != nil {
		return err
	}
	for _, e := range m.Extents {
		objects, err := p.pages.Objects(ctx, e)
		if err != nil {
			return err
		}
		p.objects[e.Key()] = true
		for _, object := range objects {
			p.objects[object.Key()] = true
		}
	}
	return nil
}

// Remove deletes the objects of a deleted topic's partition, except its pins and what they list. It reports whether
// any remain for that reason. The manifests go first: no pin can be added without one.
func Remove(ctx context.Context, store objstore.Store) (remains bool, err error) {
	if err := deleteExcept(ctx, store, layout.ManifestsDir, func(string) bool { return false }); err != nil {
		return false, err
	}
	pins := newPinned(store)
	if err := pins.update(ctx); err != nil {
		return false, err
	}
	err = deleteExcept(ctx, store, "", func(key string) bool {
		name, inPins := strings.CutPrefix(key, layout.PinsDir)
		return pins.has(key) || inPins && pins.pins[name]
	})
	return len(pins.pins) > 0, err
}

// deleteExcept deletes the objects under a prefix in ascending order, so that the current manifest goes last.
func deleteExcept(ctx context.Context, store objstore.Store, prefix string, keep func(key string) bool) error {
	for {
		var keys []string
		err := store.List(ctx, prefix, func(o objstore.Object) bool {
			if !keep(o.Key) {
				keys = append(keys, o.Key)
			}
			return len(keys) < maxSwept
		})
		for i := 0; i < len(keys) && err == nil; i++ {
			err = store.Delete(ctx, keys[i])
		}
		if err != nil || len(keys) < maxSwept {
			return err
		}
	}
}

// unpinned returns the garbage that a sweep may delete. It commits the next sweep number before it lists the pins for
// the last time: the writer of a pin that this listing misses then sees the new number, and discards its pin.
func (a *Archiver) unpinned(ctx context.Context, now Time, garbage []string, pins *pinned) ([]string, error) {
	if len(garbage) == 0 || a.manifest.Sweep == 0 {
		return garbage, nil
	}
	m := *a.manifest
	m.Sweep++
	if err := a.commit(ctx, now, &m, nil); err != nil {
		return nil, err
	}
	if err := pins.update(ctx); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(garbage, pins.has), nil
}
