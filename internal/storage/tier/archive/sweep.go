package archive

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
)

const (
	// sweepDelay follows a claim or a failure, which can leave unreferenced objects. sweepInterval is for those that a deposed
	// leader uploads later still.
	sweepDelay    = time.Minute
	sweepInterval = 24 * time.Hour
	// recheckInterval follows a sweep that found an object missing, which an administrator may restore.
	recheckInterval = 10 * time.Minute
	// DeniedSweepInterval follows a sweep whose deletions the store has denied, as a write-once bucket does for a time.
	DeniedSweepInterval = time.Hour
	// maxSwept limits the deletions of one sweep.
	maxSwept = 1000
)

// sweepSoon leaves the garbage of a partition with restore points to its periodic sweep. That reads every pin, so all
// partitions of a restarted broker must not sweep together, or they would hold up the uploads.
func (a *Archiver) sweepSoon(now Time) {
	delay := sweepDelay
	if period := a.schedule.policy.PinnedSweep; period > 0 {
		delay = a.untilTurn(now, period)
	}
	a.sweepAt = min(a.sweepAt, now.Monotonic.Add(delay))
}

// untilTurn returns the time until the partition's own instant in a period. That is the same for each of its leaders, so
// elections do not postpone it.
func (a *Archiver) untilTurn(now Time, period time.Duration) time.Duration {
	phase := int64(crc32.Checksum(fmt.Appendf(nil, "%s-%d", a.o.Topic, a.o.Index), layout.Castagnoli))
	return period - time.Duration((now.WallMillis+phase)%period.Milliseconds())*time.Millisecond
}

// sweep compares the bucket with the manifest. It deletes the objects that neither it nor a pin lists, which needs no grace
// period and is safe in a deposed leader: a later manifest lists only objects of this one and objects of later claims.
func (a *Archiver) sweep(ctx context.Context, now Time, p Policy) error {
	if now.Monotonic < a.sweepAt {
		return nil
	}
	current, err := a.checkManifest(ctx, now)
	if err != nil {
		return err
	}
	// Even a manifest without a sweep number can have pins, if it replaces one that was lost.
	pins := newPinned(a.o.Stores.Own)
	if err := pins.update(ctx); err != nil {
		return err
	}
	garbage, missing, err := a.compare(ctx, now, pins)
	if err != nil {
		return err
	}
	more := len(garbage) == maxSwept
	if current { // Otherwise a successor may have removed the missing objects.
		corrupt, err := a.readSuspects(ctx)
		if err != nil {
			return err
		}
		if err := a.recordMissing(ctx, now, append(missing, corrupt...)); err != nil {
			return err
		}
	}
	if garbage, err = a.unpinned(ctx, now, garbage, pins); err != nil {
		return err
	}
	for i := 0; i < len(garbage) && err == nil; i++ {
		err = a.o.Stores.Own.Delete(ctx, garbage[i])
	}
	denied := errors.Is(err, objstore.ErrDenied)
	switch {
	case err != nil && !denied:
		return err
	case more && !denied:
	case len(a.schedule.missing) > 0:
		a.sweepAt = now.Monotonic.Add(recheckInterval)
	case denied:
		a.sweepAt = now.Monotonic.Add(DeniedSweepInterval)
	default:
		a.sweepAt = now.Monotonic.Add(sweepInterval)
	}
	if p.PinnedSweep > 0 && !denied {
		a.sweepSoon(now)
	}
	return nil
}

// compare returns the keys of objects to delete, and the offsets of the listed objects that are absent or too short.
func (a *Archiver) compare(ctx context.Context, now Time, pins *pinned) (garbage []string, missing layout.Ranges, err error) {
	m, unseen := a.manifest, map[string]layout.Extent{}
	for _, e := range m.Extents {
		objects, err := pins.pages.Objects(ctx, e)
		if errors.Is(err, layout.ErrInvalid) {
			missing = append(missing, e.Range())
		} else if err != nil {
			return nil, nil, err
		}
		for _, object := range append(objects, e) {
			unseen[object.Name] = object
		}
	}
	mayDelete := len(missing) == 0 // The objects of a lost page may be intact.
	err = a.o.Stores.Own.List(ctx, layout.DataDir, func(o objstore.Object) bool {
		name := strings.TrimPrefix(o.Key, layout.DataDir)
		e, referenced := unseen[name]
		if e.IsPage() || o.Size >= e.Bytes+e.IndexBytes {
			delete(unseen, name)
		}
		writer, ours := layout.ParseName(name)
		needed := referenced || pins.has(o.Key) || isHeld(m, name, now.passedMillis())
		if ours && !writer.After(a.writer) && !needed && mayDelete && len(garbage) < maxSwept {
			garbage = append(garbage, o.Key)
		}
		return true
	})
	for _, e := range unseen {
		if !m.Borrows(e) {
			missing = append(missing, e.Range())
		}
	}
	return garbage, missing, err
}

// isHeld reports whether KeepUntilMs protects an unreferenced object. A backup with restore points deletes only in
// sweeps, so these must spare no more than its superseded manifests and what they may list.
func isHeld(m *layout.Manifest, name string, nowMs int64) bool {
	if m.Sweep == 0 || m.Tiered || m.Superseded == "" || strings.HasSuffix(name, layout.Superseded) {
		return nowMs < m.KeepUntilMs
	}
	return m.Keeps(layout.Extent{Name: name}, nowMs)
}
