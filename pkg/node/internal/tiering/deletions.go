package tiering

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/tier/archive"
	"github.com/highwater-io/highwater/internal/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
)

// watchedDeletions is a store that remembers a denied deletion, as in a write-once bucket. That fails no upload, so
// nothing else would report that the bucket grows. It is safe for concurrent use.
type watchedDeletions struct {
	objstore.Store
	clock      loop.Clock
	rejectedAt atomic.Pointer[ident.Instant]
}

func (w *watchedDeletions) Delete(ctx context.Context, key string) error {
	err := w.Store.Delete(ctx, key)
	if errors.Is(err, objstore.ErrDenied) {
		w.rejectedAt.Store(new(w.clock.Now()))
	}
	return err
}

// rejectedRecently ignores later successes, because a retention policy rejects only the deletion of young objects.
func (w *watchedDeletions) rejectedRecently() bool {
	at := w.rejectedAt.Load()
	return at != nil && w.clock.Now().Sub(*at) < 2*archive.DeniedSweepInterval
}
