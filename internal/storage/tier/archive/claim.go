package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/tierlog"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// keepDiscarded is how long the objects of a history that the log has lost stay restorable.
const keepDiscarded = 7 * 24 * time.Hour

// errUnusable reports a manifest that this leader cannot continue.
var errUnusable = errors.New("the manifest is unusable")

// errLost is errUnusable for a manifest that is missing or corrupt.
var errLost = fmt.Errorf("%w", errUnusable)

// claim fences earlier leaders, and makes the manifest a prefix of this leader's log.
func (a *Archiver) claim(ctx context.Context, now Time, p Policy) error {
	a.manifest = nil
	found, sequence, err := Latest(ctx, a.o.Stores.Own)
	if errors.Is(err, layout.ErrInvalid) {
		if s := a.schedule.state; s.Held && !s.Tiered && p.Undo != nil {
			if !p.SkipInvalid {
				return a.refusal(err, allOffsets)
			}
			return a.completeFromBackup(ctx, now, p, nil)
		}
		return fmt.Errorf("%w: %w; restore it from the bucket's own versioning or backup", errLost, err)
	} else if err != nil {
		return err
	}
	if known := a.readable.Load(); found == nil && known != nil && a.epochStart != ident.UnknownOffset && a.sequence > 0 {
		// The bucket has lost the manifest. A write that failed may still arrive as the next number.
		found, sequence = known, a.sequence+1
	}
	if found != nil && found.LeaderEpoch > a.o.LeaderEpoch {
		return fmt.Errorf("%w: leader epoch %d wrote it, and this leader has epoch %d; if that persists, another copy of this cluster uses the prefix",
			errUnusable, found.LeaderEpoch, a.o.LeaderEpoch)
	}
	a.sequence, a.writer = sequence, layout.Writer{LeaderEpoch: a.o.LeaderEpoch, Claim: sequence + 1}
	s, epochs, err := a.snapshot()
	switch {
	case err != nil:
		return err
	case s.Held && found != nil && found.Foreign:
		return a.recoverBesideForeign(ctx, now, p)
	case s.Held && !s.Tiered && p.Undo != nil:
		return a.completeFromBackup(ctx, now, p, found)
	case s.Held:
		return a.recoverLog(ctx, now, p, found)
	}
	next, err := a.reconcile(ctx, now, p, found, s, epochs)
	if err != nil {
		return err
	}
	if found != nil {
		next.Sweep = found.Sweep
	}
	if p.PinnedSweep > 0 {
		next.Sweep = max(next.Sweep, 1)
	}
	next.Missing = slices.Concat(next.Missing, a.schedule.missing).Within(next.Start, next.End)
	a.schedule.missing, a.readableFor = next.Missing, s.EpochStart
	a.addSuspects(next.Unreadable...)
	a.readable.Store(next)
	if found == nil && !s.Tiered && !p.Backup {
		a.manifest, a.epochStart = next, s.EpochStart
		return nil
	}
	if next.Superseded != "" && next.Superseded != found.Superseded { // The bucket may have the last copy of the dropped records.
		if err := put(ctx, a.o.Stores.Own, layout.DataDir+next.Superseded, found.Encode()); err != nil {
			return err
		}
	}
	a.sweepSoon(now)
	// Only the sweep remains to do, lost objects may be back, or any may be gone.
	if !s.Tiered && !p.Backup || len(next.Missing) > 0 || a.schedule.unswept {
		a.sweepAt = now.Monotonic
	}
	err = a.commit(ctx, now, next, nil)
	if err == nil {
		a.epochStart = s.EpochStart
	}
	return err
}

func (a *Archiver) snapshot() (s exec.ArchiveState, epochs []epoch.Entry, err error) {
	err = a.o.Replica(func(r exec.Archive) error { s, epochs = r.State(), r.Epochs(); return nil })
	return s, epochs, err
}

// stamped returns a copy of a manifest as this archiver's.
func (a *Archiver) stamped(m layout.Manifest, tiered bool) *layout.Manifest {
	m.Topic, m.MetadataOffset, m.Tiered = a.o.Topic, a.o.MetadataOffset, tiered
	m.LeaderEpoch, m.ComparedEpoch = a.o.LeaderEpoch, a.o.LeaderEpoch
	m.Foreign = false
	return &m
}

// reconcile returns the part of a manifest, which may be nil, that belongs to the log's history.
func (a *Archiver) reconcile(ctx context.Context, now Time, p Policy, found *layout.Manifest, s exec.ArchiveState, epochs []epoch.Entry) (*layout.Manifest, error) {
	if found == nil {
		found = &layout.Manifest{}
	}
	if !s.Tiered && !p.Backup {
		return a.stamped(layout.Manifest{DroppedBelow: max(found.DroppedBelow, found.End)}, false), nil
	}
	limit := s.End
	if a.epochStart != ident.UnknownOffset && a.epochStart != s.EpochStart { // A mirror has repositioned the log.
		limit = s.EpochStart
	}
	start := s.Start
	if found.Foreign {
		// Of the records that the other history has deleted, only the local ones are left.
		start = max(start, min(found.Start, s.LocalStart))
		var err error
		if limit, err = a.foreignEnd(ctx, found, s); err != nil {
			return nil, err
		}
	}
	next, common := layout.Manifest{Start: start, End: start}, commonEnd(found, epochs, limit)
	var err error
	if common < found.End && common > max(found.Start, s.Start) && !found.Tiered && s.Start == s.LocalStart {
		if common, err = a.decidedBelow(ctx, found, common); err != nil {
			return nil, err
		}
	}
	if common > found.Start || common == found.End && common > s.Start {
		if next, err = a.cutEnd(ctx, *found, common); err != nil {
			return nil, err
		}
	}
	if common < found.End {
		if next.Open, err = a.history(&next).openAtEnd(ctx); err != nil {
			return nil, err
		}
	}
	next.KeepUntilMs, next.Superseded, next.DroppedBelow = found.KeepUntilMs, found.Superseded, found.DroppedBelow
	if common < found.End {
		next.DroppedBelow = max(next.DroppedBelow, found.End)
	}
	if common < found.End && found.Start < found.End {
		// With a fixed serial number, a repeated attempt adds no object.
		next.KeepUntilMs, next.Superseded = now.WallMillis+keepDiscarded.Milliseconds(), a.writer.Name(common, 0, layout.Superseded)
		a.o.Warn(fmt.Sprintf("dropping the offsets from %d to %d from the manifest, because the leader's log has lost or replaced them; "+
			"they can be restored for 7 days with %s%s", common, found.End-1, layout.DataDir, next.Superseded))
	}
	next.DeletedByForeign = found.RecentlyDeletedByForeign(now.passedMillis())
	if start > s.Start {
		next.DeletedByForeign = layout.Ranges{{From: s.Start, Below: start}}
		next.KeepUntilMs = now.WallMillis + keepDiscarded.Milliseconds()
	}
	switch {
	case !lacksEvicted(&next, s):
		return a.stamped(next, s.Tiered), nil
	case s.LocalStart > found.DroppedBelow:
		return nil, fmt.Errorf("%w: it is missing or ends at offset %d, but the replica has dropped its records below %d; restore the manifest, or delete those records",
			errLost, next.End, s.LocalStart)
	}
	// Turning tiering off has deleted these records from the bucket. Only the leader at that time has raised its log start.
	a.o.Warn(fmt.Sprintf("raising the log start from %d to %d, because the records were removed from the bucket when tiering was turned off", s.Start, s.LocalStart))
	return a.stamped(next, s.Tiered), a.o.Replica(func(r exec.Archive) error { r.DeleteBelow(s.LocalStart); return nil })
}

// lacksEvicted reports whether a log has records that are neither local nor listed.
func lacksEvicted(m *layout.Manifest, s exec.ArchiveState) bool {
	return m.End < s.LocalStart && s.Start < s.LocalStart
}

// commonEnd returns the offset, at most limit, up to which a manifest and a log have the same records. One offset with the same
// epoch in both proves all earlier ones. An offset whose epoch either has forgotten is no evidence of a difference.
func commonEnd(m *layout.Manifest, epochs []epoch.Entry, limit ident.Offset) ident.Offset {
	end := min(m.End, limit)
	if i := slices.IndexFunc(epochs, func(e epoch.Entry) bool { return e.Epoch > m.ComparedEpoch }); i >= 0 {
		end = min(end, epochs[i].Start) // This also holds for a manifest whose records have all expired.
	}
	for {
		theirs, listed := entryAt(m.Epochs, end-1)
		ours, known := entryAt(epochs, end-1)
		if !listed || !known || theirs.Epoch == ours.Epoch {
			return end
		}
		end = max(theirs.Start, ours.Start)
	}
}

func entryAt(epochs []epoch.Entry, offset ident.Offset) (epoch.Entry, bool) {
	i := sort.Search(len(epochs), func(i int) bool { return epochs[i].Start > offset })
	if i == 0 {
		return epoch.Entry{}, false
	}
	return epochs[i-1], true
}

// cutEnd removes the offsets from end on, which is a batch boundary.
func (a *Archiver) cutEnd(ctx context.Context, m layout.Manifest, end ident.Offset) (layout.Manifest, error) {
	if end == m.End {
		return m, nil
	}
	i := layout.Find(m.Extents, end-1)
	objects, err := a.history(&m).objects(ctx, m.Extents[i])
	if errors.Is(err, layout.ErrInvalid) { // A lost page is cut like an object.
		objects = m.Extents[i : i+1]
	} else if err != nil {
		return m, err
	}
	m.Extents = slices.Concat(m.Extents[:i], objects[:layout.Find(objects, end-1)+1])
	last := &m.Extents[len(m.Extents)-1]
	if last.End > end { // A lookup of the largest timestamp relies on that of the extent.
		object := layout.Manifest{Extents: []layout.Extent{*last}, BorrowedBelow: m.BorrowedBelow}
		switch record, ok, err := a.history(&object).MaxTimestamp(ctx, 0, last.Base, end, a.job(ctx)); {
		case ok:
			last.MaxTimestamp = record.Timestamp
		case err != nil && !errors.Is(err, layout.ErrInvalid):
			return m, err
		}
		last.End = end
	}
	m.End, m.BorrowedBelow, m.Epochs = end, min(m.BorrowedBelow, end), tierlog.Between(m.Epochs, m.Start, end)
	m.Open, m.CompactedBelow = nil, min(m.CompactedBelow, end)
	return m, nil
}

// recoverLog gives a held leader the records that the bucket has beyond its log, and releases it. The next claim then finds a
// log that continues the manifest.
func (a *Archiver) recoverLog(ctx context.Context, now Time, p Policy, found *layout.Manifest) error {
	s, epochs, err := a.snapshot()
	if err != nil {
		return err
	}
	served := p.Restore == nil || isRestored(p.Restore, s, epochs)
	switch {
	case !served && !s.Tiered:
		err = a.download(ctx, now, p)
	case !served && found == nil:
		found, err = a.borrow(ctx, p)
	}
	if err != nil {
		return err
	}
	if !s.Tiered {
		return a.o.Replica(func(r exec.Archive) error { r.Release(); return nil })
	}
	if found == nil {
		found = &layout.Manifest{}
		if p.Restore == nil { // If the manifest was lost, its objects may be the last copy.
			found.KeepUntilMs = now.WallMillis + keepDiscarded.Milliseconds()
		}
	}
	// Fencing comes first, or the previous leader could still upload records that this one would then contradict.
	fenced := a.stamped(*found, true)
	fenced.ComparedEpoch = found.ComparedEpoch
	if fenced.Open, err = a.history(found).openAtEnd(ctx); err != nil {
		return err
	}
	if err := writeManifest(ctx, a.o.Stores.Own, a.sequence+1, fenced); err != nil {
		return err
	}
	stale := compareStale(*found, s, epochs)
	// The log continues a history that was cut from the manifest, and has dropped a part of it.
	orphaned := lacksEvicted(found, s) && found.Start < found.End && found.Superseded != "" && s.LocalStart <= found.DroppedBelow
	replace := stale.common < found.End || orphaned
	if replace {
		if stale.common < s.End {
			a.o.Warn(fmt.Sprintf("discarding the offsets from %d to %d, because the bucket has another committed history", stale.common, s.End-1))
		}
		if replace, err = a.isReplaceable(ctx, p, stale); err == nil && !replace {
			err = a.extendStale(ctx, now, p, stale)
		}
		if err != nil {
			return err
		}
	}
	return a.o.Replica(func(r exec.Archive) error {
		if replace {
			if err := r.Continue(stale.start, fenced); err != nil {
				return err
			}
		}
		if !s.AwaitsMarkers {
			if err := errors.Join(r.RepeatMarkers(now.WallMillis, fenced), r.Flush()); err != nil {
				return err
			}
		}
		r.Release()
		return nil
	})
}
