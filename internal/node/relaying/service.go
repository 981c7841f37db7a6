// Package relaying carries the records of replica fetches through the cluster's bucket, by the rules of package relay. A broker
// has one [Service], which uploads for the partitions that it leads and downloads for those that it follows.
package relaying

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/relay"
)

// Options are the dependencies of a Service.
type Options struct {
	NodeID ident.NodeID
	Logger *slog.Logger
	Clock  loop.Clock
	// Store has the cluster's prefix as its root.
	Store objstore.Store
	// Owned reports whether the prefix is known to be this cluster's.
	Owned func() bool
	// Deletion finds out what the store does with a deleted object.
	Deletion func(context.Context) (nodeapi.BucketDeletion, error)
	// MemoryBytes limits the responses that wait for their download or their turn.
	MemoryBytes int64
}

// Service is safe for concurrent use.
type Service struct {
	o       Options
	metrics metrics
	// ctx ends with Run, and with it every request to the store.
	ctx    context.Context
	cancel context.CancelFunc
	// uploading has the uploads in progress, which must end before the last sweep.
	uploading loop.Group

	uploads, downloads direction
	rounds             rounds
	memory             *semaphore.Weighted
	sequence           atomic.Uint64
	// lastBytes is the size of the latest upload or download, or 0 before the first.
	lastBytes atomic.Int64
	// wanted is set by each relayed fetch, and uploaded by each upload. The loops clear them.
	wanted, uploaded atomic.Bool
	// verdict is that of the last check of the store, or nil if no fetch has wanted the relay since that has expired.
	verdict atomic.Pointer[verdict]
	// sweepError is set while sweeps have failed for relay.OrphanLifetime.
	sweepError atomic.Pointer[error]
}

// verdict has the reason why the store must not get objects, or nil.
type verdict struct {
	problem   error
	expiresAt ident.Instant
}

// New returns a service that uploads nothing until Run has checked the store.
func New(o Options) *Service {
	s := &Service{o: o, metrics: newMetrics(), memory: semaphore.NewWeighted(o.MemoryBytes)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.uploads.operation, s.downloads.operation = "upload", "download"
	return s
}

// Run checks and probes the store, and deletes old objects. It returns once ctx has ended and the broker's own objects are deleted.
func (s *Service) Run(ctx context.Context) {
	var loops sync.WaitGroup
	loops.Go(func() { loop.Every(ctx, checkPoll, func() { s.checkStore(ctx) }) })
	loops.Go(func() { loop.Every(ctx, relay.ProbeInterval, func() { s.probe(ctx) }) })
	loops.Go(func() { s.sweepLoop(ctx) })
	loops.Wait()
	s.cancel()
	s.uploading.Stop()
	s.lastSweep(context.WithoutCancel(ctx))
}

const (
	checkPoll = 250 * time.Millisecond
	// A verdict holds for checkInterval, or for recheckInterval if the check itself has failed.
	checkInterval, recheckInterval = time.Minute, 2 * time.Second
)

// checkStore keeps objects out of a store that would retain them. Invariant ShortLived.
func (s *Service) checkStore(ctx context.Context) {
	if last := s.verdict.Load(); last != nil && s.o.Clock.Now() < last.expiresAt {
		return
	}
	if !s.wanted.Swap(false) {
		s.verdict.Store(nil)
		return
	}
	deletion, err := s.o.Deletion(ctx)
	next := verdict{err, s.o.Clock.Now().Add(recheckInterval)}
	if err == nil {
		next.expiresAt = s.o.Clock.Now().Add(checkInterval)
	}
	if len(deletion.KeptBy) > 0 {
		next.problem = fmt.Errorf("the store would keep every relayed record because of %s; turn that off for the bucket",
			strings.Join(deletion.KeptBy, " and "))
	}
	s.verdict.Store(&next)
}

// Uploads reports whether a leader responds to a relayed fetch in a round. Each call keeps the checks of the store running.
func (s *Service) Uploads() bool {
	s.wanted.Store(true)
	v, now := s.verdict.Load(), s.o.Clock.Now()
	return v != nil && v.problem == nil && s.sweepError.Load() == nil && s.o.Owned() && s.uploads.allows(now) && s.rounds.allowed(now)
}

// Downloads reports whether a follower marks its next request as relayed.
func (s *Service) Downloads() bool { return s.downloads.allows(s.o.Clock.Now()) }

// Problem returns why this broker replicates relayed topics directly, or "".
func (s *Service) Problem() string {
	if v := s.verdict.Load(); v != nil && v.problem != nil {
		return v.problem.Error()
	}
	if err := s.sweepError.Load(); err != nil {
		return fmt.Sprintf("relayed records stay in the bucket; allow listing and deleting them: %v", *err)
	}
	for _, d := range []*direction{&s.uploads, &s.downloads} {
		if problem := d.problem(s.o.Clock.Now()); problem != "" {
			return problem
		}
	}
	return ""
}
