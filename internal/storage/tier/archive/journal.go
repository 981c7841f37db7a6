package archive

import (
	"context"
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/numbered"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

// ErrOvertaken reports that another archiver has written a manifest, or that an earlier write of this one has arrived late.
var ErrOvertaken = numbered.ErrOvertaken

// Latest returns the current manifest of the partition whose prefix is the store's root, and its sequence number. They are nil
// and 0 if it has none.
func Latest(ctx context.Context, store objstore.Store) (*layout.Manifest, int64, error) {
	data, head, err := numbered.Latest(ctx, store)
	if err != nil || head.Sequence == 0 {
		return nil, 0, err
	}
	m, err := layout.ParseManifest(data)
	if err != nil {
		return nil, 0, fmt.Errorf("%s: %w", layout.ManifestKey(head.Sequence), err)
	}
	return m, head.Sequence, nil
}

// readManifest returns a manifest that a listing has just shown.
func readManifest(ctx context.Context, store objstore.Store, sequence int64) (*layout.Manifest, error) {
	data, err := numbered.Read(ctx, store, sequence)
	if err != nil {
		return nil, err
	}
	return layout.ParseManifest(data)
}

// writeManifest stores the successor of the latest manifest, and removes the earlier ones.
func writeManifest(ctx context.Context, store objstore.Store, sequence int64, m *layout.Manifest) error {
	return numbered.Write(ctx, store, sequence, m.Encode())
}
