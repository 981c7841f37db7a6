package tiering

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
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

// probeLifetime limits the objects that probes leave in a store that keeps them.
const probeLifetime = time.Minute

// deletionProbe is the last result of Options.ProbeDeletion. Its mutex is held during a probe.
type deletionProbe struct {
	mu        sync.Mutex
	keptBy    []string
	expiresAt ident.Instant
}

// Deletion returns what the store does with a deleted object.
func (s *Service) Deletion(ctx context.Context) (nodeapi.BucketDeletion, error) {
	if !s.owned.Load() {
		return nodeapi.BucketDeletion{}, errors.New("the bucket is not usable")
	}
	p := &s.probe
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := s.o.Clock.Now(); now >= p.expiresAt {
		keptBy, err := s.o.ProbeDeletion(ctx)
		if err != nil {
			return nodeapi.BucketDeletion{}, err
		}
		p.keptBy, p.expiresAt = keptBy, now.Add(probeLifetime)
	}
	return nodeapi.BucketDeletion{KeptBy: p.keptBy}, nil
}
