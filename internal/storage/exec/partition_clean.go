package exec

import (
	"errors"
	"math"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Compactor is the part of a Partition that compacts its log. It compacts only committed records, and keeps each
// tombstone until the followers have fetched it or have been absent for too long.
type Compactor struct {
	log    *log.Log
	core   *replication.Replica
	health *health
	// minPatience is the shortest time for which an absent follower holds tombstones.
	minPatience time.Duration
}

// RollForCompaction seals the active segment if max.compaction.lag.ms requires it. nowMs is the wall clock in ms since 1970.
func (c *Compactor) RollForCompaction(now ident.Instant, nowMs int64) error {
	if !c.health.usable() {
		return nil
	}
	err := c.log.RollForCompaction(nowMs, c.core.HighWatermark())
	if err != nil {
		c.health.fail(now, "roll", err)
	}
	return err
}

// Dirtiness reports how dirty a log is below the high watermark. ok is false if the log is not compacted or not usable.
func (c *Compactor) Dirtiness(now ident.Instant, nowMs int64) (state log.CleanState, ok bool, err error) {
	if !c.health.usable() || !c.log.Compacted() {
		return state, false, nil
	}
	state, err = c.log.CleanState(nowMs, c.core.HighWatermark())
	c.cleanFailed(now, err)
	return state, err == nil, err
}

// MinTombstonePatience is the shortest time for which tombstones are held for a replica that does not fetch. It covers a
// restart.
const MinTombstonePatience = time.Minute

// TombstoneHold returns the tombstones that compaction keeps, and on a leader the follower that has yet to fetch them.
// An absent follower holds them for twice delete.retention.ms, and at least MinTombstonePatience.
func (c *Compactor) TombstoneHold(now ident.Instant) (replication.TombstoneHold, ident.NodeID) {
	const longest = math.MaxInt64 / int64(2*time.Millisecond)
	retention := time.Duration(min(c.log.Settings().Compaction.DeleteRetentionMs, longest)) * time.Millisecond
	return c.core.TombstoneHold(now, max(2*retention, c.minPatience))
}

// BeginClean prepares a compaction of what lies below the high watermark, or returns nil if nothing is dirty. The caller
// then alternates between log.Clean.Step, without the mutex, and CommitClean, and ends with EndClean.
func (c *Compactor) BeginClean(now ident.Instant, nowMs int64, options log.CleanOptions) (*log.Clean, error) {
	if !c.health.usable() {
		return nil, c.health.failure
	}
	run, err := c.log.BeginClean(nowMs, c.core.HighWatermark(), options)
	c.cleanFailed(now, err)
	if run != nil {
		c.holdTombstones(now, run)
	}
	return run, err
}

// CommitClean swaps in what the last step has written. After an error, the caller passes it to EndClean.
func (c *Compactor) CommitClean(now ident.Instant, run *log.Clean) error {
	if !c.health.usable() || !c.log.Compacted() {
		return log.ErrCleanStopped
	}
	c.holdTombstones(now, run)
	err := c.log.CommitClean(run)
	c.cleanFailed(now, err)
	return err
}

func (c *Compactor) holdTombstones(now ident.Instant, run *log.Clean) {
	from := ident.Offset(math.MaxInt64)
	if hold, _ := c.TombstoneHold(now); hold.Active {
		from = hold.From
	}
	run.HoldTombstones(from)
}

// EndClean ends a compaction, and reports whether it reached its end. Errors that leave the log usable, such as
// log.ErrCorrupt and log.ErrNoRoom, are only returned. Any other error, including a disk that became full during a step,
// takes the directory offline.
func (c *Compactor) EndClean(now ident.Instant, run *log.Clean, runErr error) (done bool, err error) {
	done, err = c.log.EndClean(run, runErr)
	if !c.health.closed {
		c.cleanFailed(now, err)
	}
	return done, err
}

// cleanFailed fails the log, or has a segment checked, after an error of a compaction. err may be nil.
func (c *Compactor) cleanFailed(now ident.Instant, err error) {
	switch {
	case err == nil:
	case c.log.Err() != nil || !harmless(err):
		c.health.fail(now, "compaction", err)
	default:
		suspect(c.log, err)
	}
}

func harmless(err error) bool {
	for _, known := range []error{
		log.ErrCorrupt, log.ErrOffsetMapFull, log.ErrCleanStopped, log.ErrNoRoom, log.ErrTooLarge, log.ErrOffsetOutOfRange,
		compression.ErrTooLarge, compression.ErrBusy,
	} {
		if errors.Is(err, known) {
			return true
		}
	}
	return false
}
