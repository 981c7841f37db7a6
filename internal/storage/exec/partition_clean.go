package exec

import (
	"cmp"
	"errors"
	"math"
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// RollForCompaction seals the active segment if max.compaction.lag.ms requires it. nowMs is the wall clock in ms since 1970.
func (p *Partition) RollForCompaction(now ident.Instant, nowMs int64) error {
	if p.failure != nil || p.closed {
		return nil
	}
	err := p.log.RollForCompaction(nowMs, p.core.HighWatermark())
	if err != nil {
		p.step(now, p.fail("roll", err))
	}
	return err
}

// CleanState calls RollForCompaction and then Dirtiness.
func (p *Partition) CleanState(now ident.Instant, nowMs int64) (state log.CleanState, ok bool, err error) {
	if err := p.RollForCompaction(now, nowMs); err != nil {
		return state, false, err
	}
	return p.Dirtiness(now, nowMs)
}

// Dirtiness reports how dirty a log is below the high watermark. ok is false if the log is not compacted or not usable.
func (p *Partition) Dirtiness(now ident.Instant, nowMs int64) (state log.CleanState, ok bool, err error) {
	if p.failure != nil || p.closed || !p.log.Compacted() {
		return state, false, nil
	}
	state, err = p.log.CleanState(nowMs, p.core.HighWatermark())
	p.cleanFailed(now, err)
	return state, err == nil, err
}

// MinTombstonePatience is the shortest time for which tombstones are held for a replica that does not fetch. It covers a
// restart.
const MinTombstonePatience = time.Minute

// TombstoneHold returns the tombstones that compaction keeps, and on a leader the follower that has yet to fetch them.
// An absent follower holds them for twice delete.retention.ms, and at least MinTombstonePatience.
func (p *Partition) TombstoneHold(now ident.Instant) (replication.TombstoneHold, ident.NodeID) {
	const longest = math.MaxInt64 / int64(2*time.Millisecond)
	retention := time.Duration(min(p.log.Settings().Compaction.DeleteRetentionMs, longest)) * time.Millisecond
	return p.core.TombstoneHold(now, max(2*retention, cmp.Or(p.cfg.TombstonePatience, MinTombstonePatience)))
}

// BeginClean prepares a compaction of what lies below the high watermark, or returns nil if nothing is dirty. The caller
// then alternates between log.Clean.Step, without the mutex, and CommitClean, and ends with EndClean.
func (p *Partition) BeginClean(now ident.Instant, nowMs int64, options log.CleanOptions) (*log.Clean, error) {
	if p.failure != nil || p.closed {
		return nil, p.failure
	}
	c, err := p.log.BeginClean(nowMs, p.core.HighWatermark(), options)
	p.cleanFailed(now, err)
	if c != nil {
		p.holdTombstones(now, c)
	}
	return c, err
}

// CommitClean swaps in what the last step has written. After an error, the caller passes it to EndClean.
func (p *Partition) CommitClean(now ident.Instant, c *log.Clean) error {
	if p.failure != nil || p.closed || !p.log.Compacted() {
		return log.ErrCleanStopped
	}
	p.holdTombstones(now, c)
	err := p.log.CommitClean(c)
	p.cleanFailed(now, err)
	return err
}

func (p *Partition) holdTombstones(now ident.Instant, c *log.Clean) {
	from := ident.Offset(math.MaxInt64)
	if hold, _ := p.TombstoneHold(now); hold.Active {
		from = hold.From
	}
	c.HoldTombstones(from)
}

// EndClean ends a compaction, and reports whether it reached its end. Errors that leave the log usable, such as
// log.ErrCorrupt and log.ErrNoRoom, are only returned. Any other error, including a disk that became full during a step,
// takes the directory offline.
func (p *Partition) EndClean(now ident.Instant, c *log.Clean, runErr error) (done bool, err error) {
	done, err = p.log.EndClean(c, runErr)
	if !p.closed {
		p.cleanFailed(now, err)
	}
	return done, err
}

// cleanFailed does what an error of a compaction asks for.
func (p *Partition) cleanFailed(now ident.Instant, err error) {
	switch {
	case err == nil:
	case p.log.Err() != nil || !harmless(err):
		p.step(now, p.fail("compaction", err))
	default:
		p.suspect(err)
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
