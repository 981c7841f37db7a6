// Package numbered keeps a value in an object store as a numbered sequence of objects, of which the highest is current.
// It needs only create-if-absent, and fences a writer whose predecessor is no longer current. ADR 43 gives the reasons.
package numbered

import (
	"context"
	"errors"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

// ErrOvertaken reports that another writer has stored a value, or that an earlier write of this one has arrived late.
var ErrOvertaken = errors.New("another writer was faster")

// maxPruned bounds the older objects that one write removes.
const maxPruned = 100

// Head is the current object. Its zero value means that there is none.
type Head struct {
	Sequence int64
	// Modified is by the store's clock.
	Modified time.Time
}

// list returns the head, and some of the lower numbers.
//
// An object is deleted only when a higher one exists, and keys are listed in ascending order. So even a listing that is
// not atomic finds a number at least as high as any that existed when it began.
func list(ctx context.Context, store objstore.Store) (head Head, older []int64, err error) {
	err = store.List(ctx, layout.ManifestsDir, func(o objstore.Object) bool {
		if n, ok := layout.ParseManifestKey(o.Key); ok {
			if head.Sequence > 0 && len(older) < maxPruned {
				older = append(older, head.Sequence)
			}
			head = Head{n, o.Modified}
		}
		return true
	})
	return head, older, err
}

// Latest returns the current value and its head.
func Latest(ctx context.Context, store objstore.Store) ([]byte, Head, error) {
	head, _, err := list(ctx, store)
	if err != nil || head.Sequence == 0 {
		return nil, Head{}, err
	}
	data, err := Read(ctx, store, head.Sequence)
	return data, head, err
}

// Read returns a value that a listing has just shown.
func Read(ctx context.Context, store objstore.Store, sequence int64) ([]byte, error) {
	data, err := objstore.Read(ctx, store, layout.ManifestKey(sequence), layout.MaxManifestBytes)
	if errors.Is(err, objstore.ErrNotFound) {
		return nil, ErrOvertaken
	}
	return data, err
}

// Write stores the successor of the current value, and removes the earlier ones.
//
// Create-if-absent alone does not fence a writer whose number has been written and removed since. Such a writer finds a
// higher one in the listing, and nothing ever reads what it wrote.
func Write(ctx context.Context, store objstore.Store, sequence int64, data []byte) error {
	if err := store.Create(ctx, layout.ManifestKey(sequence), data); errors.Is(err, objstore.ErrExists) {
		return ErrOvertaken
	} else if err != nil {
		return err
	}
	latest, err := Prune(ctx, store, sequence)
	if err == nil && latest != sequence {
		return ErrOvertaken
	}
	return err
}

// Prune returns the highest sequence number. If that is the caller's, it removes the lower ones.
func Prune(ctx context.Context, store objstore.Store, own int64) (latest int64, err error) {
	head, older, err := list(ctx, store)
	if err != nil || head.Sequence != own {
		return head.Sequence, err
	}
	for _, n := range older {
		if store.Delete(ctx, layout.ManifestKey(n)) != nil {
			break // The next call tries again.
		}
	}
	return own, nil
}
