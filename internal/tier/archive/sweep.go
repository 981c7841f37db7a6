package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/tier/layout"
	"github.com/highwater-io/highwater/internal/tier/objstore"
)

const (
	// sweepDelay follows a claim or a failure, which can leave unreferenced objects. sweepInterval is for those that a deposed
	// leader uploads later still.
	sweepDelay    = time.Minute
	sweepInterval = 24 * time.Hour
	// recheckInterval follows a sweep that found an object missing, which an administrator may restore.
	recheckInterval = 10 * time.Minute
	// maxSwept limits the deletions of one sweep.
	maxSwept = 1000
)

func (a *Archiver) sweepSoon(now Time) { a.sweepAt = min(a.sweepAt, now.Monotonic.Add(sweepDelay)) }

// sweep compares the bucket with the manifest. It deletes unreferenced objects, which needs no grace period and is safe in a deposed
// leader: a later manifest lists only objects of this one and objects of later claims.
func (a *Archiver) sweep(ctx context.Context, now Time, _ Policy) error {
	m := a.manifest
	if now.Monotonic < a.sweepAt {
		return nil
	}
	// A fenced writer can leave a manifest behind, and an idle partition has no commit that would remove it.
	if _, err := pruneManifests(ctx, a.o.Stores.Own, a.sequence); err != nil {
		return err
	}
	unseen, err := a.referenced(ctx)
	if errors.Is(err, layout.ErrInvalid) { // Nothing is deleted, because the objects of that page may be intact.
		a.noteLoss(now, err)
		return nil
	} else if err != nil {
		return err
	}
	var garbage []string
	err = a.o.Stores.Own.List(ctx, layout.DataDir, func(o objstore.Object) bool {
		name := strings.TrimPrefix(o.Key, layout.DataDir)
		_, referenced := unseen[name]
		delete(unseen, name)
		if writer, ours := layout.ParseName(name); ours && !writer.After(a.writer) && !referenced && now.WallMillis >= m.KeepUntilMs {
			garbage = append(garbage, o.Key)
		}
		return len(garbage) < maxSwept
	})
	for i := 0; i < len(garbage) && err == nil; i++ {
		err = a.o.Stores.Own.Delete(ctx, garbage[i])
	}
	if err != nil || len(garbage) == maxSwept {
		return err
	}
	if maps.DeleteFunc(unseen, func(_ string, own bool) bool { return !own }); len(unseen) > 0 {
		first := slices.Min(slices.Collect(maps.Keys(unseen)))
		a.noteLoss(now, fmt.Errorf("%d objects are missing, the first of which is %s%s", len(unseen), layout.DataDir, first))
		return nil
	}
	a.sweepAt, a.schedule.lost = now.Monotonic.Add(sweepInterval), nil
	return nil
}

// referenced returns the names in the manifest and its pages, and for each whether the own bucket must have it.
func (a *Archiver) referenced(ctx context.Context) (map[string]bool, error) {
	m, names := a.manifest, map[string]bool{}
	for _, e := range m.Extents {
		objects, err := a.history(m).objects(ctx, e)
		if err != nil {
			return nil, err
		}
		for _, object := range append(objects, e) {
			names[object.Name] = !m.Borrows(object) && object.End > m.Start
		}
	}
	return names, nil
}

// noteLoss records that objects were deleted or corrupted behind the archiver's back. The manifest stays, so that a restore reports
// the loss and can still use the other objects.
func (a *Archiver) noteLoss(now Time, loss error) {
	a.sweepAt, a.schedule.lost, a.schedule.repairDue = now.Monotonic.Add(recheckInterval), loss, true
}
