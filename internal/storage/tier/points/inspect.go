package points

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// One call of VerifyPin ends after this many bytes or objects.
const maxVerifiedBytes, maxVerifiedObjects = 64 << 20, 64

// maxVerifiedBlockBytes is above the largest batch that a broker accepts.
const maxVerifiedBlockBytes = 128 << 20

// List returns the points that a restore can select.
func List(ctx context.Context, store objstore.Store) (list nodeapi.RestorePoints, err error) {
	c, err := Load(ctx, store)
	if err != nil {
		return list, err
	}
	for _, p := range c.Offered() {
		list.Points = append(list.Points, p.RestorePoint)
	}
	list.BackupAtMs, err = LatestMetadataTime(ctx, store)
	return list, err
}

// Describe returns the topics of a point, and verifies its index and metadata. It returns ErrNotInBackup for a point
// that has been deleted.
func Describe(ctx context.Context, store objstore.Store, id string) (content nodeapi.RestorePointContent, err error) {
	c, err := Load(ctx, store)
	if err != nil {
		return content, err
	}
	i := slices.IndexFunc(c.Points, func(p Point) bool { return p.ID == id })
	if i < 0 {
		return content, fmt.Errorf("%w: the restore point has expired or was thinned", ErrNotInBackup)
	}
	content.RestorePoint = c.Points[i].RestorePoint
	key := indexDir + id
	x, err := readIndex(ctx, store, id)
	if err == nil {
		key = x.metadataKey()
		for _, t := range x.Topics {
			content.Content = append(content.Content, t.describe(c.Erases(c.Points[i], t.Name)))
		}
		_, err = x.metadata(ctx, store)
	}
	if errors.Is(err, layout.ErrInvalid) || errors.Is(err, ErrNoBackup) {
		content.Invalid, content.InvalidKey = err.Error(), key
		return content, nil
	}
	return content, err
}

func (t topic) describe(erased bool) nodeapi.RestorePointTopic {
	d := nodeapi.RestorePointTopic{Name: t.Name, ID: t.ID, Erased: erased}
	for i := 0; i < len(t.Partitions) && !erased; i++ {
		p := t.Partitions[i]
		d.Partitions = append(d.Partitions, nodeapi.RestorePointPartition{Pin: p.Pin, Start: p.Start, End: p.End, Bytes: p.Bytes})
	}
	return d
}

// verifier reads the objects of a manifest, whatever the size of their batches.
func verifier(store objstore.Store, id ident.TopicPartition, m *layout.Manifest) archive.History {
	return archive.History{Manifest: m, Stores: archive.Stores{Own: partitionStore(store, id), MaxBlockBytes: maxVerifiedBlockBytes}}
}

// VerifyPin reads the next objects of a partition in a point, and checks their checksums.
func VerifyPin(
	ctx context.Context, store objstore.Store, id ident.TopicPartition, pin string, from ident.Offset,
) (v nodeapi.PinVerification, err error) {
	if _, ok := layout.ParseContentName(pin); !ok {
		return v, fmt.Errorf("%w: %.64q is no name of a pin", ErrNotInBackup, pin)
	}
	// invalid returns the errors that are not about the object's content.
	invalid := func(key string, err error) error {
		if errors.Is(err, layout.ErrInvalid) {
			v.Invalid, v.InvalidKeys = append(v.Invalid, err.Error()), append(v.InvalidKeys, layout.PartitionDir(id)+key)
			return nil
		}
		return err
	}
	h := verifier(store, id, nil)
	if h.Manifest, err = archive.ReadPin(ctx, h.Own, pin); err != nil {
		v.Done = true
		err = invalid(layout.PinsDir+pin, err)
		return v, err
	}
	pages := archive.Pages{Store: h.Own}
	v.Next = max(from, h.Start)
	for n := 0; v.Next < h.End && v.Bytes < maxVerifiedBytes && n < maxVerifiedObjects; n++ {
		e := h.Extents[layout.Find(h.Extents, v.Next)]
		objects, err := pages.Objects(ctx, e)
		if err == nil {
			e = objects[layout.Find(objects, v.Next)]
			err = h.Verify(ctx, e)
		}
		if err := invalid(e.Key(), err); err != nil {
			return v, err
		}
		v.Next = e.End
		v.Bytes += e.Bytes
	}
	v.Done = v.Next >= h.End
	return v, nil
}
