package tiering

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// pinPatience is how long a restore point waits for a partition before it omits it.
	pinPatience = 30 * time.Second
	// catalogLifetime bounds how long this broker can miss the work of another keeper.
	catalogLifetime = time.Minute
	// maxImageAge is far above the 500 ms between the controller's records. A broker that has lost the quorum still
	// believes that it is the keeper, and must not give its outdated metadata a new time.
	maxImageAge = 10 * time.Second
	// maxPinned limits the partitions that are pinned at a time, and likewise those that are checked.
	maxPinned = 16
)

func (o *Options) pointKeeper() points.Keeper {
	return points.Keeper{
		Store: o.Own, Concurrency: maxPinned,
		Keep:     time.Duration(o.Config.BackupKeepMillis) * time.Millisecond,
		Interval: time.Duration(o.Config.BackupIntervalMillis) * time.Millisecond,
	}
}

// restorePoints is the keeper's schedule for restore points. One goroutine calls maintain, and report is safe for
// concurrent use. A collection runs in the background, because it can take longer than the interval.
type restorePoints struct {
	o       *Options
	running *loop.Group

	loadAt, retryAt ident.Instant
	collectAt       atomic.Int64 // an ident.Instant
	collecting      atomic.Bool
	// restoring has what the last draft lacked because of a restore, or is nil. It is next checked at restoringAt.
	restoring   *points.Restoring
	restoringAt ident.Instant
	// draftAt delays the next periodic draft after one that was dropped.
	draftAt ident.Instant

	mu      sync.Mutex
	catalog points.Catalog
	// settledMs is a time before which no further point begins.
	settledMs int64
	// problem is that of the last pass, and collectProblem that of the last collection.
	problem, collectProblem *nodeapi.TieringProblem
}

func newRestorePoints(o *Options, running *loop.Group) *restorePoints {
	return &restorePoints{o: o, running: running}
}

func (r *restorePoints) maintain(ctx context.Context, image *observedImage) {
	outdated := r.o.Clock.Now().Sub(image.at) > maxImageAge
	if outdated || r.o.Clock.Now() < r.retryAt || marks.AwaitsImport(image.Image, r.o.Config.Restore != nil) {
		return
	}
	err := r.pass(ctx, image)
	if err != nil {
		r.loadAt, r.retryAt = 0, r.o.Clock.Now().Add(keeperRetry)
	}
	r.note(ctx, &r.problem, err)
}

func (r *restorePoints) pass(ctx context.Context, image *observedImage) error {
	keeper, now := r.o.pointKeeper(), r.o.Clock.Now()
	if now >= r.loadAt {
		catalog, err := points.Load(ctx, keeper.Store)
		if err != nil {
			return err
		}
		if catalog.Rebuilt() {
			r.o.Logger.Warn("the list of restore points is missing or corrupt; rebuilding it from their indexes",
				"points", len(catalog.Points))
		}
		r.remember(catalog)
		r.loadAt = now.Add(catalogLifetime)
		if keeper.Keep == 0 && !catalog.Exists() {
			r.loadAt = now.Add(keeper.Period())
		}
	}
	settledMs := image.atMs - image.uncertainMs // A point begins at the time of its image, and no draft is in progress.
	catalog, state := r.settle(settledMs), marks.BackupOf(image.Image)
	// Each is attempted even if the other fails, so that neither starves.
	var retireErr, createErr error
	erasing := slices.ContainsFunc(state.Erasures, func(e marks.Erasure) bool { return e.Due(settledMs) && !catalog.HasApplied(e) })
	if erasing || catalog.Exists() && int64(now) >= r.collectAt.Load() && !r.collecting.Load() {
		retireErr = r.retire(ctx, image.Image, state)
	}
	if keeper.Keep > 0 && (catalog.CanFulfil(state) || now >= r.draftAt && isDue(catalog, image.atMs, keeper.Interval) || r.restoreEnded(ctx, image.Image)) {
		createErr = r.create(ctx, image)
	}
	return errors.Join(retireErr, createErr)
}

// restoreEnded reports whether a point can now have the partitions that the last draft lacked.
func (r *restorePoints) restoreEnded(ctx context.Context, image *metadata.Image) bool {
	now := r.o.Clock.Now()
	if r.restoring == nil || now < r.restoringAt {
		return false
	}
	r.restoringAt = now.Add(keeperRetry)
	ended, _ := r.restoring.Ended(ctx, image) // The next periodic draft reports a failing store.
	return ended
}

// isDue also holds if the newest point is far ahead of the metadata, which only a wrong clock explains.
func isDue(catalog points.Catalog, imageAtMs int64, interval time.Duration) bool {
	n := len(catalog.Points)
	if n == 0 {
		return true
	}
	age := time.Duration(imageAtMs-catalog.Points[n-1].BeganAtMs) * time.Millisecond
	return age >= interval || age < -catalogLifetime
}

func (r *restorePoints) create(ctx context.Context, image *observedImage) error {
	backup := points.MetadataBackup{Image: image.Image, ClusterID: r.o.ClusterID, AtMs: image.atMs}
	keeper := r.o.pointKeeper()
	draft, err := keeper.Begin(ctx, backup)
	if err != nil {
		return err
	}
	var deadline ident.Instant
	for {
		pending, err := draft.Pin(ctx)
		if err != nil {
			return err
		}
		deadline = cmp.Or(deadline, r.o.Clock.Now().Add(pinPatience))
		if !pending || r.o.Clock.Now() >= deadline {
			break
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollInterval):
		}
	}
	if draft.AwaitsRestore() {
		r.restoring, r.draftAt = draft.Restoring(), r.o.Clock.Now().Add(keeper.Interval)
		return nil
	}
	catalog, err := draft.Commit(ctx, r.o.Clock.Time())
	if err == nil {
		r.restoring, r.draftAt = draft.Restoring(), 0
		r.remember(catalog)
	}
	return err
}

// retire starts a collection. It changes the catalog on the goroutine that also creates points, because a change would
// fail a draft in progress. Only the slow part runs in the background.
func (r *restorePoints) retire(ctx context.Context, image *metadata.Image, state marks.Backup) error {
	var held []string
	for _, request := range marks.TopicRestores(image) {
		if origin, begun := marks.OriginOf(image, request.TopicID); begun {
			held = append(held, origin.Source.Point)
		}
	}
	keeper := r.o.pointKeeper()
	catalog, err := keeper.Retire(ctx, r.o.Clock.Time(), state.Erasures, held)
	if err != nil {
		return err
	}
	r.remember(catalog)
	if !r.collecting.CompareAndSwap(false, true) {
		r.collectAt.Store(0) // The running one does not know of this erasure.
		return nil
	}
	r.collectAt.Store(int64(r.o.Clock.Now().Add(keeper.Period())))
	r.running.Go(func() {
		defer r.collecting.Store(false)
		checked, err := keeper.Collect(ctx, catalog)
		switch {
		case err == nil:
			r.remember(checked)
		case errors.Is(err, archive.ErrOvertaken): // by a new point; the findings must not wait for long
			r.collectAt.Store(int64(r.o.Clock.Now().Add(keeperRetry)))
		default:
			r.collectAt.Store(int64(r.o.Clock.Now().Add(max(keeper.Period()/8, keeperRetry))))
		}
		r.note(ctx, &r.collectProblem, err)
	})
	return nil
}

// note records the outcome of a task. Losing a race with another writer is no problem.
func (r *restorePoints) note(ctx context.Context, problem **nodeapi.TieringProblem, err error) {
	if ctx.Err() != nil || errors.Is(err, archive.ErrOvertaken) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		*problem = nil
		return
	}
	if *problem == nil {
		r.o.Logger.Warn("failed to maintain the restore points; retrying", "error", err)
	}
	*problem = problemOf(err)
}

func (r *restorePoints) remember(catalog points.Catalog) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.catalog = catalog
}

// settle sets settledMs, and returns the catalog.
func (r *restorePoints) settle(ms int64) points.Catalog {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.settledMs = ms
	return r.catalog
}

// report returns nil until the catalog or a problem is known, and for a cluster that has never had restore points.
func (r *restorePoints) report(image *metadata.Image) *nodeapi.RestorePointReport {
	r.mu.Lock()
	catalog, settledMs, problem := r.catalog, r.settledMs, cmp.Or(r.problem, r.collectProblem)
	r.mu.Unlock()
	if !catalog.Exists() && (problem == nil || r.o.Config.BackupKeepMillis == 0) {
		return nil
	}
	report := catalog.Report(slices.DeleteFunc(marks.BackupOf(image).Erasures, func(e marks.Erasure) bool { return !e.Due(settledMs) }))
	report.Problem = problem
	return &report
}
