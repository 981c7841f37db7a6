package relaying

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/relay"
)

const (
	// A broker sweeps every relay.Lifetime while there are objects, and otherwise every idleSweepInterval. That finds those of a
	// broker that has died, and an upload that took effect after its timeout.
	idleSweepInterval = 2 * time.Minute
	// lastSweepTimeout limits the delay of a shutdown. Other brokers delete what remains.
	lastSweepTimeout = 3 * time.Second
	// maxDeletions are concurrent. At 50 ms each, they keep up with a round every relay.BacklogInterval.
	maxDeletions = 16
)

// sweepLoop deletes the expired objects of all brokers, and stops the uploads while it cannot. Invariant ShortLived.
func (s *Service) sweepLoop(ctx context.Context) {
	idleUntil, succeededAt := s.o.Clock.Now(), s.o.Clock.Now()
	loop.Every(ctx, relay.Lifetime, func() {
		if !s.o.Owned() || !s.uploaded.Swap(false) && s.o.Clock.Now() < idleUntil {
			succeededAt = s.o.Clock.Now()
			return
		}
		found, err := s.sweep(ctx, func(key string) bool { return relay.Expired(key, s.o.NodeID, s.o.Clock.WallMillis()) })
		now := s.o.Clock.Now()
		idleUntil = now
		switch {
		case err == nil:
			succeededAt = now
			s.sweepError.Store(nil)
		case now.Sub(succeededAt) >= relay.OrphanLifetime && ctx.Err() == nil:
			s.sweepError.Store(&err)
		}
		// A broker that has never uploaded does not retry early, so it adds nothing to the load of a failing store.
		if !found && (err == nil || s.sequence.Load() == 0) {
			idleUntil = now.Add(idleSweepInterval)
		}
	})
}

// lastSweep runs when a broker stops, because it may be the last one. It spares only the objects that other brokers may still need.
func (s *Service) lastSweep(ctx context.Context) {
	if s.lastBytes.Load() == 0 || !s.o.Owned() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lastSweepTimeout)
	defer cancel()
	_, err := s.sweep(ctx, func(key string) bool {
		broker, _, ok := relay.Parse(key)
		return ok && (broker == s.o.NodeID || relay.Expired(key, broker, s.o.Clock.WallMillis()))
	})
	if err != nil {
		s.o.Logger.Warn("failed to delete relayed objects before stopping; the next running broker deletes them", "error", err)
	}
}

// sweep deletes the selected objects, and reports whether it has found any relayed object.
func (s *Service) sweep(ctx context.Context, selected func(key string) bool) (found bool, _ error) {
	var deletions errgroup.Group
	deletions.SetLimit(maxDeletions)
	err := s.o.Store.List(ctx, relay.Prefix, func(o objstore.Object) bool {
		_, _, relayed := relay.Parse(o.Key)
		found = found || relayed
		if selected(o.Key) {
			deletions.Go(func() error { return s.o.Store.Delete(ctx, o.Key) })
		}
		return ctx.Err() == nil
	})
	return found, errors.Join(err, deletions.Wait())
}
