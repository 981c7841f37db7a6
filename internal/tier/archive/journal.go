package archive

import (
	"context"
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/internal/tier/layout"
	"github.com/highwater-io/highwater/internal/tier/objstore"
)

// ErrOvertaken reports that another archiver has written a manifest, or that an earlier write of this one has arrived late.
var ErrOvertaken = errors.New("another manifest was written concurrently")

// maxListedManifests bounds the older manifests that one commit removes.
const maxListedManifests = 100

// listManifests returns the highest sequence number, or 0, and some of the lower ones.
//
// A manifest is deleted only when a higher one exists, and keys are listed in ascending order. So even a listing that is not
// atomic finds a number at least as high as any that existed when it began.
func listManifests(ctx context.Context, store objstore.Store) (latest int64, older []int64, err error) {
	err = store.List(ctx, layout.ManifestsDir, func(o objstore.Object) bool {
		if n, ok := layout.ParseManifestKey(o.Key); ok {
			if latest > 0 && len(older) < maxListedManifests {
				older = append(older, latest)
			}
			latest = n
		}
		return true
	})
	return latest, older, err
}

// Latest returns the current manifest of the partition whose prefix is the store's root, and its sequence number. They are nil
// and 0 if it has none.
func Latest(ctx context.Context, store objstore.Store) (*layout.Manifest, int64, error) {
	sequence, _, err := listManifests(ctx, store)
	if err != nil || sequence == 0 {
		return nil, 0, err
	}
	m, err := readManifest(ctx, store, sequence)
	if err != nil {
		return nil, 0, err
	}
	return m, sequence, nil
}

// readManifest returns a manifest that a listing has just shown.
func readManifest(ctx context.Context, store objstore.Store, sequence int64) (*layout.Manifest, error) {
	key := layout.ManifestKey(sequence)
	data, err := objstore.Read(ctx, store, key, layout.MaxManifestBytes)
	if errors.Is(err, objstore.ErrNotFound) {
		return nil, ErrOvertaken
	} else if err != nil {
		return nil, err
	}
	m, err := layout.ParseManifest(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return m, nil
}

// writeManifest stores the successor of the latest manifest, and removes the earlier ones.
//
// Create-if-absent alone does not fence a writer whose number has been written and removed since. Such a writer finds a higher
// one in the listing, and nothing ever reads what it wrote.
func writeManifest(ctx context.Context, store objstore.Store, sequence int64, m *layout.Manifest) error {
	if err := store.Create(ctx, layout.ManifestKey(sequence), m.Encode()); errors.Is(err, objstore.ErrExists) {
		return ErrOvertaken
	} else if err != nil {
		return err
	}
	latest, err := pruneManifests(ctx, store, sequence)
	if err == nil && latest != sequence {
		return ErrOvertaken
	}
	return err
}

// pruneManifests returns the highest sequence number. If that is the caller's, it removes the lower ones.
func pruneManifests(ctx context.Context, store objstore.Store, own int64) (latest int64, err error) {
	latest, older, err := listManifests(ctx, store)
	if err != nil || latest != own {
		return latest, err
	}
	for _, n := range older {
		if store.Delete(ctx, layout.ManifestKey(n)) != nil {
			break // The next commit or sweep tries again.
		}
	}
	return latest, nil
}
