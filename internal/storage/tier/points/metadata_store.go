package points

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	snapshotDir = "metadata/snapshots/"
	// kept is how many snapshots survive an upload. The older ones replace a corrupt newest one.
	kept = 5
	// maxListed bounds the objects that one call reads.
	maxListed = 100
)

// ErrNoBackup means that the store responded, but has no valid snapshot.
var ErrNoBackup = errors.New("no valid metadata backup")

var namePattern = regexp.MustCompile(`^\d{20}-\d{20}$`)

// MetadataName returns the last part of the key of a backup.
func MetadataName(offset ident.Offset, atMs int64) string {
	return fmt.Sprintf("%020d-%020d", offset, atMs)
}

func (b MetadataBackup) name() string {
	offset, _ := b.Image.Position()
	return MetadataName(offset, b.AtMs)
}

// UploadMetadata stores a committed image, and tries to delete all but the newest snapshots.
func UploadMetadata(ctx context.Context, store objstore.Store, image *metadata.Image, clusterID ident.UUID, nowMs int64) error {
	if err := SaveMetadata(ctx, store, snapshotDir, MetadataBackup{Image: image, ClusterID: clusterID, AtMs: nowMs}); err != nil {
		return err
	}
	_ = prune(ctx, store, snapshotDir, kept) // The backup is stored, and the next upload prunes again.
	return nil
}

// SaveMetadata stores a backup in a directory.
func SaveMetadata(ctx context.Context, store objstore.Store, dir string, b MetadataBackup) error {
	data, err := b.encode()
	if err != nil {
		return err
	}
	// An existing object has the same offset and time, and therefore the same content.
	if err := store.Create(ctx, dir+b.name(), data); err != nil && !errors.Is(err, objstore.ErrExists) {
		return fmt.Errorf("upload the metadata: %w", err)
	}
	return nil
}

// MetadataIn returns the backup in a directory with that last offset and time, or ErrNoBackup.
func MetadataIn(ctx context.Context, store objstore.Store, dir string, offset ident.Offset, atMs int64) (MetadataBackup, error) {
	return newestValid(ctx, store, dir, MetadataName(offset, atMs))
}

// LatestMetadataTime returns the time of the snapshot with the highest offset without reading it, or 0 if there is none.
func LatestMetadataTime(ctx context.Context, store objstore.Store) (atMs int64, err error) {
	objects, err := list(ctx, store, snapshotDir, "")
	if len(objects) == 0 {
		return 0, err
	}
	_, text, _ := strings.Cut(path.Base(objects[len(objects)-1].Key), "-")
	return strconv.ParseInt(text, 10, 64)
}

// LatestMetadata returns the valid snapshot with the highest offset, or ErrNoBackup. It skips a corrupt one, but not one that the store
// fails to deliver: an outage must not select older metadata.
func LatestMetadata(ctx context.Context, store objstore.Store) (MetadataBackup, error) {
	return newestValid(ctx, store, snapshotDir, "")
}

// LatestMetadataAfter is Latest, but reads nothing unless a snapshot has a higher offset than the given one.
func LatestMetadataAfter(ctx context.Context, store objstore.Store, offset ident.Offset) (MetadataBackup, error) {
	objects, err := list(ctx, store, snapshotDir, "")
	if err != nil {
		return MetadataBackup{}, err
	} else if len(objects) == 0 || objects[len(objects)-1].Key < snapshotDir+MetadataName(offset+1, 0) {
		return MetadataBackup{}, ErrNoBackup
	}
	return LatestMetadata(ctx, store)
}

// ClearMetadata deletes the snapshots, the newest last.
func ClearMetadata(ctx context.Context, store objstore.Store) error {
	return prune(ctx, store, snapshotDir, 0)
}

func newestValid(ctx context.Context, store objstore.Store, dir, namePrefix string) (MetadataBackup, error) {
	objects, err := list(ctx, store, dir, namePrefix)
	if err != nil {
		return MetadataBackup{}, err
	}
	var first error
	for _, object := range slices.Backward(objects) {
		b, err := read(ctx, store, object)
		if err == nil {
			b.Outdated = first != nil
			return b, nil
		}
		if err = fmt.Errorf("read %s: %w", object.Key, err); !errors.Is(err, errInvalid) && !errors.Is(err, objstore.ErrNotFound) {
			return MetadataBackup{}, err
		}
		first = cmp.Or(first, err)
	}
	return MetadataBackup{}, fmt.Errorf("%w: %w", ErrNoBackup, cmp.Or(first, fmt.Errorf("there is no object under %s%s", dir, namePrefix)))
}

func read(ctx context.Context, store objstore.Store, object objstore.Object) (MetadataBackup, error) {
	body, err := store.Get(ctx, object.Key, 0, -1)
	if err != nil {
		return MetadataBackup{}, err
	}
	defer body.Close()
	b, err := decode(body, object.Size)
	if err == nil && b.name() != path.Base(object.Key) {
		return MetadataBackup{}, fmt.Errorf("%w: it belongs under the name %s", errInvalid, b.name())
	}
	return b, err
}

// list returns the newest snapshots in a directory, the oldest of them first.
func list(ctx context.Context, store objstore.Store, dir, namePrefix string) (objects []objstore.Object, err error) {
	err = store.List(ctx, dir+namePrefix, func(o objstore.Object) bool {
		if isSnapshot(dir, o.Key) {
			objects = append(objects[max(0, len(objects)+1-maxListed):], o)
		}
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}
	return objects, nil
}

// prune deletes the oldest snapshots first, because a write-once bucket releases them in that order.
func prune(ctx context.Context, store objstore.Store, dir string, keep int) error {
	keys, err := objstore.Keys(ctx, store, dir)
	if err != nil {
		return fmt.Errorf("list %s: %w", dir, err)
	}
	keys = slices.DeleteFunc(keys, func(key string) bool { return !isSnapshot(dir, key) })
	for _, key := range keys[:max(0, len(keys)-keep)] {
		if err := store.Delete(ctx, key); err != nil {
			return fmt.Errorf("delete %s: %w", key, err)
		}
	}
	return nil
}

func isSnapshot(dir, key string) bool {
	parent, base := path.Split(key)
	return parent == dir && namePattern.MatchString(base)
}
