package points

import (
	"bytes"
	"context"
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
)

// pinDir has copies of another cluster's snapshots, which that cluster may prune while this one imports them.
const pinDir = "metadata/restore/"

// Pin copies the backup of another cluster into this cluster's store.
func Pin(ctx context.Context, own objstore.Store, b MetadataBackup) error {
	data, err := b.encode()
	if err != nil {
		return err
	}
	if err := objstore.PutImmutable(ctx, own, pinDir+b.name(), bytes.NewReader(data), int64(len(data))); err != nil {
		return fmt.Errorf("copy the source's metadata: %w", err)
	}
	return nil
}

// Pinned returns the copy with that last offset and time, or ErrNoBackup.
func Pinned(ctx context.Context, own objstore.Store, offset ident.Offset, atMs int64) (MetadataBackup, error) {
	return MetadataIn(ctx, own, pinDir, offset, atMs)
}

// MetadataAt returns the uploaded snapshot with that last offset and time, or ErrNoBackup.
func MetadataAt(ctx context.Context, store objstore.Store, offset ident.Offset, atMs int64) (MetadataBackup, error) {
	return MetadataIn(ctx, store, snapshotDir, offset, atMs)
}

// Unpin deletes the copies.
func Unpin(ctx context.Context, own objstore.Store) error { return prune(ctx, own, pinDir, 0) }
