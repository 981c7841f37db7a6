package archive

import (
	"context"
	"errors"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/numbered"
	"github.com/highwater-io/highwater/pkg/ident"
)

// This file handles objects that were deleted or corrupted behind the archiver's back. Only a sweep establishes a loss.
// A failed read and a failed check before an eviction make it run early. The manifest continues to list a lost object,
// so that an administrator can put it back, and a restore can use the others.

// Suspect takes the error of a read through History. It is safe for concurrent use.
func (a *Archiver) Suspect(err error) {
	if failed, ok := errors.AsType[*objectError](err); ok && errors.Is(err, layout.ErrInvalid) {
		a.suspected.Store(&failed.offset)
	}
}

// SuspectAll makes a new archiver sweep right after its claim, and report no complete backup before that.
func (a *Archiver) SuspectAll() { a.schedule.unswept = true }

// takeSuspect schedules a sweep for a failed read, unless a known loss explains it.
func (a *Archiver) takeSuspect(now Time) {
	offset := a.suspected.Swap(nil)
	if offset == nil || a.schedule.missing.Contains(*offset) {
		return
	}
	a.addSuspects(*offset)
	a.sweepAt = now.Monotonic
}

// recheckForPoint makes a requested restore point wait for a sweep, if objects are lost that may have been put back.
func (a *Archiver) recheckForPoint(now Time, p Policy) {
	if p.CompleteByMs != a.recheckedForMs && len(a.schedule.missing) > 0 {
		a.schedule.unswept = true
		a.sweepAt = now.Monotonic
	}
	a.recheckedForMs = p.CompleteByMs
}

// addSuspects keeps the latest layout.MaxRanges offsets.
func (a *Archiver) addSuspects(offsets ...ident.Offset) {
	for _, offset := range offsets {
		if !slices.Contains(a.suspects, offset) {
			a.suspects = append(a.suspects[max(0, len(a.suspects)+1-layout.MaxRanges):], offset)
		}
	}
}

// readSuspects returns the objects in which a suspected block is still unreadable. A listing shows no corruption.
func (a *Archiver) readSuspects(ctx context.Context) (corrupt layout.Ranges, err error) {
	var remaining []ident.Offset
	for _, offset := range a.suspects {
		_, _, _, err := a.history(a.manifest).Read(ctx, layout.Selection{From: offset})
		if failed, ok := errors.AsType[*objectError](err); ok && errors.Is(err, layout.ErrInvalid) {
			corrupt = append(corrupt, failed.extent.Range())
			remaining = append(remaining, offset)
			notifyInvalid(a.o.Invalid, err)
		} else if err != nil && !errors.Is(err, ErrNotListed) {
			return nil, err
		}
	}
	a.suspects = remaining
	return corrupt, nil
}

// recordMissing reports the result of a sweep to the replicas, and through the manifest to later leaders.
func (a *Archiver) recordMissing(ctx context.Context, now Time, missing layout.Ranges) error {
	m := *a.manifest
	// A sweep does not list the source of a restore.
	missing = append(missing, m.Missing.Within(m.Start, m.BorrowedBelow)...).Within(m.Start, m.End)
	a.schedule.missing = missing
	a.schedule.unswept = false
	if slices.Equal(missing, m.Missing) && slices.Equal(a.suspects, m.Unreadable) {
		return nil
	}
	if len(missing) > 0 {
		a.o.Warn("the bucket has lost the objects with " + missing.String())
	}
	_ = a.o.Replica(func(r exec.Archive) error { a.inform(r, r.State()); return nil }) // The commit may fail.
	m.Missing, m.Unreadable = missing, slices.Clone(a.suspects)
	return a.commit(ctx, now, &m, nil)
}

// checkManifest writes the manifest again if the bucket has lost it. current is false if another one has superseded it.
func (a *Archiver) checkManifest(ctx context.Context, now Time) (current bool, err error) {
	// A fenced writer can leave a manifest behind, and an idle partition has no commit that would remove it.
	latest, err := numbered.Prune(ctx, a.o.Stores.Own, a.sequence)
	if err != nil || latest > a.sequence || a.sequence == 0 {
		return false, err
	}
	if latest > 0 {
		switch found, err := readManifest(ctx, a.o.Stores.Own, latest); {
		case errors.Is(err, layout.ErrInvalid):
		case err != nil || found.LeaderEpoch > a.o.LeaderEpoch:
			return false, err
		case latest == a.sequence:
			return true, nil
		}
	}
	if _, _, err := a.state(); err != nil {
		return false, err
	}
	a.o.Warn("the manifest is missing or corrupt; writing it again")
	a.sweepAt = now.Monotonic
	_ = a.o.Replica(func(r exec.Archive) error { r.Uploaded(0); return nil })
	err = a.commit(ctx, now, a.manifest, nil)
	return err == nil, err
}

// confirmEviction checks the objects whose records the leader is about to drop, which may be long after their upload.
// Followers do not wait for it: the leader's copy suffices to upload them again.
func (a *Archiver) confirmEviction(ctx context.Context, now Time, _ Policy) error {
	s, _, err := a.state()
	if err != nil || s.EvictionDue == 0 {
		return err
	}
	current, err := a.checkManifest(ctx, now)
	if err != nil {
		return err
	} else if !current {
		a.manifest = nil
		return ErrOvertaken
	}
	h := a.history(a.manifest)
	checked := max(s.LocalStart, h.Start)
	for checked < min(s.EvictionDue, h.End) {
		object, _, err := h.indexAt(ctx, checked)
		if errors.Is(err, layout.ErrInvalid) {
			a.Suspect(err)
			a.takeSuspect(now)
			break
		} else if err != nil {
			return err
		}
		checked = object.End
	}
	return a.o.Replica(func(r exec.Archive) error { r.ConfirmEviction(checked); return nil })
}

// replaceFrom returns the offset from which the log must replace what was uploaded, because objects are lost or have
// values that consumers must not get again.
func replaceFrom(m *layout.Manifest, s exec.ArchiveState, missing layout.Ranges) (from ident.Offset, needed bool) {
	start := max(s.Start, m.Start)
	lost := missing.Within(max(start, s.LocalStart), m.End)
	switch {
	case lacksHead(m, s):
		return s.Start, true
	case keepsRemovedValues(m, s):
		return start, true
	case len(lost) == 0:
		return 0, false
	case s.Start == s.LocalStart && lost[0].From < s.CompactedBelow: // Earlier objects may need the lost tombstones.
		return start, true
	}
	return lost[0].From, true
}

// lacksHead reports whether a backup starts after the log, because an earlier leader had deleted more. A tiered log
// takes over the manifest's start instead.
func lacksHead(m *layout.Manifest, s exec.ArchiveState) bool {
	return !s.Tiered && !m.Tiered && s.Start == s.LocalStart && s.Start < min(m.Start, s.End)
}

// keepsRemovedValues reports whether compaction has ended, and the objects may have values that it has removed. Nothing
// would remove them again after a restore, and a tiered topic would serve them.
func keepsRemovedValues(m *layout.Manifest, s exec.ArchiveState) bool {
	start := max(s.Start, m.Start)
	outdated := m.End > start && min(s.CompactedBelow, s.End) > max(start, m.CompactedBelow)
	return outdated && !s.Compacted && s.Start == s.LocalStart
}
