package archive

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// ErrNotLeader reports that the archiver's leader epoch has ended.
var ErrNotLeader = errors.New("the broker no longer leads the partition")

// DefaultObjectBytes bounds the time of one upload, and how much retention deletes at once.
const DefaultObjectBytes = 128 << 20

// Time is the monotonic time and the wall clock, in ms since 1970.
type Time struct {
	Monotonic  ident.Instant
	WallMillis int64
	// UncertainMillis is how much earlier than WallMillis it may be; see package clustertime.
	UncertainMillis int64
}

// passedMillis is the time for expiry.
func (t Time) passedMillis() int64 { return t.WallMillis - t.UncertainMillis }

// Options are fixed for an Archiver.
type Options struct {
	Topic       string
	Index       int32
	LeaderEpoch ident.Epoch
	// MetadataOffset is one at which the topic exists.
	MetadataOffset ident.Offset
	Stores         Stores
	// Replica calls f with the replica locked, or returns ErrNotLeader.
	Replica func(f func(exec.Archive) error) error
	// Job limits decompression. It may be nil.
	Job func(context.Context) *compression.Job
	// Warn reports that records were discarded or skipped.
	Warn func(message string)
	// Skipped durably records that a restore continues without a range of records. See also IsWholePartition.
	Skipped func(context.Context, layout.Range) error
	// Invalid and InvalidInSource get the key of an object that is missing or corrupt. They must not block, and may be nil.
	Invalid, InvalidInSource func(key string)
	// ObjectBytes is the size beyond which records go into the next object.
	ObjectBytes int64
}

// Policy is what the topic's configs and the cluster's settings demand at the moment.
type Policy struct {
	// Backup uploads an untiered partition too, and keeps the time up to which the bucket is complete known. An untiered
	// partition without it is removed from the bucket.
	Backup       bool
	CopyDisabled bool
	// Interval is how long a record may wait in the active segment. Sealed segments are uploaded immediately.
	Interval time.Duration
	// CompleteByMs makes an upload due as soon as the wall clock has reached it, for a requested restore point.
	CompleteByMs int64
	// PinnedSweep is how often to sweep while the cluster creates restore points, and otherwise 0.
	PinnedSweep time.Duration
	// Retention applies to both tiers together.
	Retention log.Limits
	// Restore is set while the topic is being restored.
	Restore *Restore
	// Undo is set while a partition of an untiered topic may lack records after an undone deletion.
	Undo *Undo
	// SkipInvalid lets a restore continue without the records in missing or corrupt objects.
	SkipInvalid bool
}

// Archiver maintains the manifest of one partition in one leader epoch. Only History and Suspect may be called concurrently.
type Archiver struct {
	o Options

	// manifest is the last one that this archiver wrote, as number sequence. It is nil until a claim succeeds, and again after a
	// write whose outcome is unknown.
	manifest *layout.Manifest
	sequence int64
	writer   layout.Writer
	serial   int64
	// epochStart is that of the log when the manifest was last compared with it, or -1.
	epochStart ident.Offset
	// readable lists records of this leader's history. It outlasts a failed write.
	readable atomic.Pointer[layout.Manifest]
	// readableFor is the log's epoch start at the time when readable was compared with it.
	readableFor ident.Offset
	// suspects are offsets whose reads have failed. suspected passes the latest one from the readers.
	suspects  []ident.Offset
	suspected atomic.Pointer[ident.Offset]
	// recheckedForMs is the last Policy.CompleteByMs that recheckForPoint has handled.
	recheckedForMs int64

	schedule schedule
	blocked  blockage
	absent   absences
	sweepAt  ident.Instant
}

// New returns an archiver that has not claimed the manifest.
func New(o Options) *Archiver {
	return &Archiver{o: o, epochStart: ident.UnknownOffset, sweepAt: ident.Never, schedule: newSchedule()}
}

// History returns false until the archiver has read the manifest.
func (a *Archiver) History() (History, bool) {
	m := a.readable.Load()
	return History{m, a.o.Stores}, m != nil
}

// Work is what an archiver has to do next.
type Work uint8

// Kinds of work. Clients can be waiting for a Claim, so it should not queue behind uploads.
const (
	Idle Work = iota
	Claim
	Transfer
)

// Poll observes the replica without using the store, and returns what Step would do. now must precede the call.
func (a *Archiver) Poll(now Time, p Policy) Work {
	var s exec.ArchiveState
	err := a.o.Replica(func(r exec.Archive) error {
		s = r.State()
		a.inform(r, s)
		if a.retain(now, p, r, s) {
			s = r.State()
		}
		return nil
	})
	if err != nil {
		return Idle
	}
	a.takeSuspect(now)
	a.recheckForPoint(now, p)
	a.schedule.observe(now, p, s, a.readable.Load())
	switch m := a.manifest; {
	case now.Monotonic < a.schedule.retryAt:
		return Idle
	case m == nil || s.EpochStart != a.epochStart || m.Tiered != s.Tiered || s.Tiered && lacksEvicted(m, s) || !s.Tiered && !p.Backup && m.End > 0:
		return Claim
	case a.schedule.due(now, p, s, m) || startLags(p, s, m) || s.EvictionDue > 0,
		a.copyDue(now) || now.Monotonic >= a.sweepAt:
		return Transfer
	}
	a.schedule.succeeded()
	return Idle
}

// inform passes on what the manifest implies for a tiered replica.
func (a *Archiver) inform(r exec.Archive, s exec.ArchiveState) {
	m := a.readable.Load()
	if m == nil || !s.Tiered || s.Held || s.EpochStart != a.readableFor {
		return
	}
	r.Listed(m, a.schedule.missing.End())
	switch {
	case lacksTombstones(m, s) || keepsRemovedValues(m, s):
		r.Uploaded(0) // No replica may skip or drop records before they are uploaded again.
	case m == a.manifest && m.Tiered:
		r.Uploaded(m.End)
	case m.End < s.Uploaded: // A manifest that may not be stored can only withdraw records.
		r.Uploaded(m.End)
	}
	if m.Tiered && min(m.Start, s.HighWatermark) > s.Start {
		r.DeleteBelow(m.Start)
	}
}

// Step does the work that Poll has returned.
func (a *Archiver) Step(ctx context.Context, now Time, p Policy, work Work) error {
	var err error
	if work == Claim {
		err = a.claim(ctx, now, p)
		if errors.Is(err, errUnusable) {
			_ = a.o.Replica(func(r exec.Archive) error { r.Uploaded(0); return nil })
		}
	} else {
		err = a.transfer(ctx, now, p)
	}
	if err != nil {
		a.schedule.failed(now, err)
	} else if work == Transfer {
		a.schedule.succeeded()
	}
	return err
}

// transfer attempts each kind of work even if another fails, so that none starves the others.
func (a *Archiver) transfer(ctx context.Context, now Time, p Policy) error {
	var errs []error
	tasks := []func(context.Context, Time, Policy) error{a.expire, a.confirmEviction, a.upload, a.copyBorrowed, a.sweep}
	for _, task := range tasks {
		if a.manifest != nil {
			errs = append(errs, task(ctx, now, p))
		}
	}
	return errors.Join(errs...)
}

// state fails if the log has been repositioned since the manifest was compared with it.
func (a *Archiver) state() (s exec.ArchiveState, l *log.Log, err error) {
	err = a.o.Replica(func(r exec.Archive) error {
		if s, l = r.State(), r.Log(); s.EpochStart != a.epochStart {
			return ErrOvertaken
		}
		return nil
	})
	return s, l, err
}

// commit makes a manifest the current one, and then deletes the objects that it has dropped, unless that is left to sweeps.
func (a *Archiver) commit(ctx context.Context, now Time, next *layout.Manifest, dropped []layout.Extent) error {
	previous := a.manifest
	a.manifest = nil
	if err := writeManifest(ctx, a.o.Stores.Own, a.sequence+1, next); err != nil {
		return err
	}
	a.manifest, a.sequence = next, a.sequence+1
	a.schedule.missing = next.Missing.Within(next.Start, next.End)
	// The log start must rise before readers lose the records, and they must find them before any replica drops its copy.
	_ = a.o.Replica(func(r exec.Archive) error { // A deposed leader has no replica to inform.
		a.readable.Store(next)
		a.inform(r, r.State())
		return nil
	})
	if next.Sweep > 0 { // A pin may list them.
		return nil
	}
	for _, e := range dropped {
		if !previous.Borrows(e) && !next.Keeps(e, now.passedMillis()) && a.o.Stores.Own.Delete(ctx, e.Key()) != nil {
			a.sweepSoon(now)
			break
		}
	}
	return nil
}

// name returns a name that no other object of the partition has had.
func (a *Archiver) name(base ident.Offset, kind string) string {
	a.serial++
	return a.writer.Name(base, a.serial, kind)
}

func (a *Archiver) job(ctx context.Context) *compression.Job {
	if a.o.Job == nil {
		return nil
	}
	return a.o.Job(ctx)
}

func (a *Archiver) history(m *layout.Manifest) History { return History{m, a.o.Stores} }
