package archive

import (
	"errors"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// patience is how long an upload may take before the partition is behind, and errorPatience how long it may fail.
	patience      = 30 * time.Second
	errorPatience = 5 * time.Second

	minBackoff, maxBackoff = 100 * time.Millisecond, 10 * time.Second
	// gapPause follows a round that found nothing to upload.
	gapPause = time.Second
)

// schedule decides when to upload, and tracks how far the bucket lags. It does no I/O.
type schedule struct {
	// unswept is set from SuspectAll until a sweep has compared the bucket with the manifest.
	unswept bool
	// goal is the upload that is due, or nil.
	goal *goal
	// pendingSince is when the log first had records beyond the last complete upload, or ident.Never.
	pendingSince ident.Instant
	lastUpload   ident.Instant
	pausedUntil  ident.Instant
	completeAt   Time
	// hurriedForMs is the last Policy.CompleteByMs that got a goal, or needed none. Comparing it with completeAt instead
	// would skip the request if the wall clock is ahead.
	hurriedForMs int64
	// state and policy are those of the last observation.
	state  exec.ArchiveState
	policy Policy
	// firstSeen is the time of the first observation, or ident.Never.
	firstSeen ident.Instant

	// missing has the listed offsets that the bucket has lost. The manifest has them too, unless its write has failed.
	missing layout.Ranges
	// replacingSince is when the log was first found to have records that must be uploaded again, or ident.Never. If it
	// cannot provide them, the next attempt waits until replaceAt, so that its new records are still uploaded.
	replacingSince, replaceAt ident.Instant

	err                   error
	failingSince, retryAt ident.Instant
	backoff               time.Duration
}

// goal is an offset that the manifest should reach.
type goal struct {
	end ident.Offset
	at  Time
	// complete is set if end was the log end at that time.
	complete bool
	// since is earlier than at while uploads have a backlog.
	since ident.Instant
}

func newSchedule() schedule {
	return schedule{pendingSince: ident.Never, firstSeen: ident.Never, replacingSince: ident.Never}
}

// observe takes the state of the log, and the manifest if it is known.
func (c *schedule) observe(now Time, p Policy, s exec.ArchiveState, m *layout.Manifest) {
	c.state, c.policy, c.firstSeen = s, p, min(c.firstSeen, now.Monotonic)
	if m == nil || s.Held {
		return
	}
	c.replacingSince = min(c.replacingSince, now.Monotonic)
	if _, needed := replaceFrom(m, s, c.missing); !needed {
		c.replacingSince = ident.Never
	}
	complete := func(at Time) {
		// A loss that the log cannot repair must not hide the age of the records that can still be saved.
		if m.BorrowedBelow <= m.Start && c.replacingSince == ident.Never && !c.unswept {
			c.completeAt = at
		}
	}
	hurry := c.hurriedForMs != p.CompleteByMs && p.CompleteByMs > 0 && now.WallMillis >= p.CompleteByMs
	if m.End >= s.End || !s.Tiered && !p.Backup {
		if hurry {
			c.hurriedForMs = p.CompleteByMs
		}
		c.goal, c.pendingSince = nil, ident.Never
		complete(now)
		return
	}
	since := now.Monotonic
	if g := c.goal; g != nil && m.End >= min(g.end, s.End) {
		if c.goal = nil; g.complete {
			c.pendingSince = g.at.Monotonic
			complete(g.at)
		}
		since = g.at.Monotonic
	}
	c.pendingSince = min(c.pendingSince, now.Monotonic)
	switch {
	case c.goal != nil:
	case hurry:
		c.goal, c.hurriedForMs = &goal{end: s.End, at: now, complete: true, since: since}, p.CompleteByMs
	case now.Monotonic.Sub(c.pendingSince) >= p.Interval, p.Backup && c.lastUpload == 0 && c.completeAt.WallMillis == 0:
		c.goal = &goal{end: s.End, at: now, complete: true, since: since}
	case s.Sealed > m.End && !s.Compacted:
		c.goal = &goal{end: s.Sealed, at: now, since: since}
	}
}

// replacementDue is replaceFrom if the log can be uploaded now.
func (c *schedule) replacementDue(now Time, p Policy, s exec.ArchiveState, m *layout.Manifest) (ident.Offset, bool) {
	from, needed := replaceFrom(m, s, c.missing)
	permitted := (s.Tiered || p.Backup) && !p.CopyDisabled && now.Monotonic >= c.replaceAt
	return from, needed && permitted && s.Stable >= m.End && compactionIsStable(s)
}

// compactionIsStable reports whether the records that have replaced compacted ones lie below the last stable offset, so
// that an upload lacks no key. They do once their markers are below the high watermark. The last stable offset itself
// may never reach CompactedBelow, which includes whatever transactions were open during the latest compaction.
func compactionIsStable(s exec.ArchiveState) bool {
	return s.HighWatermark >= min(s.CompactedBelow, s.End)
}

// due reports whether to upload now. While the last stable offset advances toward the goal, it waits for a while to avoid
// many small objects. Below min ISR that offset cannot advance, and a full broker may need the upload to rejoin the ISR.
func (c *schedule) due(now Time, p Policy, s exec.ArchiveState, m *layout.Manifest) bool {
	if _, due := c.replacementDue(now, p, s, m); due {
		return true
	}
	if c.goal == nil || now.Monotonic < c.pausedUntil || p.CopyDisabled || s.Stable <= m.End || !compactionIsStable(s) {
		return false
	}
	waited := now.Monotonic.Sub(max(c.lastUpload, c.goal.at.Monotonic))
	return s.Stable >= c.goal.end || s.UnderMinISR || waited >= min(p.Interval, patience)
}

// foundGap ends the goal, because compaction has left no batch between the manifest's end and below. The next goal may be the same.
func (c *schedule) foundGap(now Time, end, below ident.Offset) {
	c.goal.end, c.goal.complete = end, c.goal.complete && below >= c.goal.end
	c.lastUpload, c.pausedUntil = now.Monotonic, now.Monotonic.Add(gapPause)
}

func (c *schedule) failed(now Time, err error) {
	if c.err == nil {
		c.failingSince = now.Monotonic
	}
	c.err, c.backoff = err, min(max(2*c.backoff, minBackoff), maxBackoff)
	c.retryAt = now.Monotonic.Add(c.backoff)
}

func (c *schedule) succeeded() { c.err, c.backoff = nil, 0 }

// Status describes an archiver after its last Poll.
type Status struct {
	// Active is false for a partition that only has to be removed from the bucket.
	Active, Tiered, Restoring bool
	// UploadedEnd is -1 until the manifest is known.
	UploadedEnd ident.Offset
	RemoteBytes int64
	// CompleteAtMs is a time up to which the bucket has all acknowledged records, or 0. CompleteAt is the same time by the
	// monotonic clock.
	CompleteAtMs int64
	CompleteAt   ident.Instant
	// Missing has the offsets that were uploaded, and that the bucket has lost.
	Missing layout.Ranges
	// Problem applies from OverdueAt on, which is ident.Never if nothing is pending.
	Problem   nodeapi.TieringProblem
	OverdueAt ident.Instant
}

// Status needs no lock and no request.
func (a *Archiver) Status() Status {
	c := &a.schedule
	s := Status{
		Active: c.state.Tiered || c.policy.Backup || c.state.Held, Tiered: c.state.Tiered,
		Restoring:   c.state.Held && (c.policy.Restore != nil || c.policy.Undo != nil),
		UploadedEnd: ident.UnknownOffset, CompleteAtMs: c.completeAt.WallMillis, CompleteAt: c.completeAt.Monotonic, Missing: c.lost(),
	}
	m := a.readable.Load()
	if m != nil {
		s.UploadedEnd, s.RemoteBytes, s.Restoring = m.End, m.Bytes(), s.Restoring || m.BorrowedBelow > m.Start
	}
	s.Problem, s.OverdueAt = c.problem(m != nil)
	if m != nil && c.policy.Backup && lacksHead(m, c.state) {
		s.Missing = append(layout.Ranges{{From: c.state.Start, Below: m.Start}}, s.Missing...)
	}
	a.describeRestore(&s)
	return s
}

// lost returns the missing offsets of the log. Without its manifest, the bucket provides none.
func (c *schedule) lost() layout.Ranges {
	missing := c.missing
	if errors.Is(c.err, errLost) {
		missing = layout.Ranges{{Below: c.state.End}}
	}
	return missing.Within(c.state.Start, c.state.End)
}

func (c *schedule) problem(claimed bool) (nodeapi.TieringProblem, ident.Instant) {
	problem := func(reason, format string, args ...any) nodeapi.TieringProblem {
		return nodeapi.TieringProblem{Reason: reason, Message: fmt.Sprintf(format, args...)}
	}
	s := c.state
	switch {
	case c.firstSeen == ident.Never:
		return nodeapi.TieringProblem{}, ident.Never
	case s.Held && errors.Is(c.err, errSourceInvalid):
		return problem(nodeapi.BackupInvalid, "%v", c.err), c.firstSeen
	case s.Held:
		held := problem(nodeapi.Recovering, "the leader serves no clients until it has the records in the bucket")
		if c.err != nil {
			held.Message, held.Retrying = held.Message+": "+c.err.Error(), true
		}
		return held, c.firstSeen
	case c.err != nil:
		return Classify(c.err), c.failingSince.Add(errorPatience)
	case c.lost().End() > s.LocalStart:
		return problem(nodeapi.ManifestInvalid, "the bucket has lost the objects with %v; the replicas keep their "+
			"records until the leader has uploaded them again, or you restore the objects", c.lost()), c.firstSeen
	case len(c.lost()) > 0:
		return problem(nodeapi.ManifestInvalid, "the bucket has lost the objects with %v, and the leader has no copy; "+
			"a follower that has one grows until you elect it, restore the objects, or delete the records", c.lost()), c.firstSeen
	case c.replacingSince != ident.Never && !c.policy.CopyDisabled:
		return problem(nodeapi.Backlog, "the objects lack the log's start or have values that compaction has removed, "+
			"and the log has not been uploaded again yet"), c.replacingSince.Add(patience)
	case !claimed:
		return problem(nodeapi.StoreUnreachable, "the leader has not read the manifest yet"), c.firstSeen.Add(patience)
	case c.goal == nil, c.policy.CopyDisabled && !c.policy.Backup:
		return nodeapi.TieringProblem{}, ident.Never
	case c.policy.CopyDisabled:
		return problem(nodeapi.CopyDisabled, "remote.log.copy.disable keeps new records out of the backup; remove that config"), c.goal.since
	case s.Stable >= c.goal.end:
		return problem(nodeapi.Backlog, "uploads have not reached offset %d", c.goal.end), c.goal.since.Add(patience)
	case s.Stable < s.HighWatermark:
		return problem(nodeapi.TransactionOpen, "the transaction that begins at offset %d is open", s.Stable), c.goal.at.Monotonic.Add(patience)
	}
	return problem(nodeapi.Uncommitted, "the records from offset %d on are not committed", s.HighWatermark), c.goal.at.Monotonic.Add(patience)
}

// Classify returns the problem for an error of an archiver or of a store.
func Classify(err error) nodeapi.TieringProblem {
	reason := nodeapi.StoreUnreachable
	switch {
	case errors.Is(err, objstore.ErrDenied):
		reason = nodeapi.AccessDenied
	case errors.Is(err, errUnusable), errors.Is(err, layout.ErrInvalid):
		reason = nodeapi.ManifestInvalid
	case errors.Is(err, log.ErrCorrupt):
		reason = nodeapi.CorruptRecords
	case errors.Is(err, errNoSource):
		reason = nodeapi.BackupInvalid
	}
	return nodeapi.TieringProblem{Reason: reason, Message: err.Error()}
}
