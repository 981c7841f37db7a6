package cleanscheduler

import (
	"errors"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

const (
	// failedRetry and noRoomRetry are the pauses after a failed run.
	failedRetry = 5 * time.Minute
	noRoomRetry = time.Minute

	// maxLagGrace and ratioGrace are how long records may wait, once max.compaction.lag.ms or min.cleanable.dirty.ratio
	// makes them due, before compaction counts as overdue.
	maxLagGrace = 5 * time.Minute
	ratioGrace  = time.Hour

	// shortRunBytes is the most that a run on the worker for short runs may read.
	shortRunBytes = 256 << 20
)

// Observation is the state that the cleaner reads from a compacted replica, under its mutex.
type Observation struct {
	log.CleanState
	Start, DirtyFrom ident.Offset
	MinLag           time.Duration
	Hold             replication.TombstoneHold
	Holder           ident.NodeID // the follower that causes Hold, if this replica leads
	// ShortOfSpace is set if the dirty bytes exceed those that records may still use. The volume could fill before the log
	// reaches min.cleanable.dirty.ratio, so a run is due.
	ShortOfSpace bool
	// VolumeFull is set if the data directory is full.
	VolumeFull bool
}

// cleanStatus follows the compaction of one replica, and decides when it runs and what is reported. It is pure.
type cleanStatus struct {
	seen Observation

	// target is the offset that was due at dueSince and has not been reached, or 0. A fixed target keeps a busy log, of
	// which something is always due, from counting as overdue while compaction keeps up.
	target   ident.Offset
	late     bool // target is due by max.compaction.lag.ms
	dueSince ident.Instant

	failure error // of the last run
	retryAt ident.Instant
	// manyKeys is set if the last run filled its map, so the next one needs the large map.
	manyKeys bool
	// held is set if the last run kept expired tombstones, the first at firstHeld.
	held      bool
	firstHeld ident.Offset
}

func (s *cleanStatus) observe(now ident.Instant, o Observation) {
	if o.VolumeFull && !s.seen.VolumeFull {
		s.retryAt = now // runs may use the reserve now
	}
	s.seen = o
	if s.target <= o.DirtyFrom || o.DueBelow == 0 || o.Late && !s.late {
		s.target, s.late, s.dueSince = o.DueBelow, o.Late, now
	}
	if o.DueBelow == 0 && !o.ShortOfSpace && now >= s.retryAt {
		s.failure = nil // there is nothing to retry
	}
}

// due reports whether a run should start, and whether it is a short one.
func (s *cleanStatus) due(now ident.Instant) (due, short bool) {
	o := &s.seen
	due = (o.DueBelow > 0 || o.ShortOfSpace) && o.DirtyBytes > 0 && now >= s.retryAt
	short = !s.manyKeys && o.CleanBytes+o.DirtyBytes <= shortRunBytes
	return due, short
}

// ran records the outcome of a run.
func (s *cleanStatus) ran(now ident.Instant, stats log.CleanStats, short, done bool, err error) {
	switch {
	case short && errors.Is(err, log.ErrOffsetMapFull):
		s.manyKeys = true
	case err != nil:
		s.failed(now, err)
	case done:
		s.failure, s.manyKeys = nil, stats.MapFull
		s.held, s.firstHeld = stats.HeldTombstones > 0, stats.FirstHeld
	}
}

func (s *cleanStatus) failed(now ident.Instant, err error) {
	s.failure, s.retryAt = err, now.Add(failedRetry)
	if errors.Is(err, log.ErrNoRoom) {
		s.retryAt = now.Add(noRoomRetry)
	}
}

// problem returns the most severe reason to report, or "".
func (s *cleanStatus) problem(now ident.Instant) (reason, message string) {
	o, waited := &s.seen, now.Sub(s.dueSince)
	switch {
	case errors.Is(s.failure, log.ErrNoRoom):
		return nodeapi.CompactionNoRoom, "the volume has no room for the compacted copy of a segment; expand it or free space"
	case o.Corrupt:
		return nodeapi.CompactionFailed, "compaction does not pass corrupt records"
	case s.failure != nil:
		return nodeapi.CompactionFailed, s.failure.Error()
	case s.target > 0 && s.late && waited-o.MinLag > maxLagGrace:
		return nodeapi.CompactionOverdue, "records are older than max.compaction.lag.ms, because " + o.delay()
	case s.target > 0 && !s.late && waited > ratioGrace:
		return nodeapi.CompactionOverdue,
			"the log has exceeded min.cleanable.dirty.ratio for over an hour, because " + o.delay()
	case s.held && o.Holder != ident.NoNode && o.Hold.From <= s.firstHeld && s.firstHeld >= o.Start:
		return nodeapi.TombstonesHeld,
			fmt.Sprintf("expired tombstones are kept until the replica on broker %d has fetched them", o.Holder)
	}
	return "", ""
}

// delay explains why due records are not compacted yet.
func (o *Observation) delay() string {
	if o.Late && !o.Overdue {
		return "their segment also holds records that are uncommitted or younger than min.compaction.lag.ms"
	}
	return "the broker's cleaner does not keep up"
}
