package exec

import (
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Maintenance is the part of a Partition that applies retention, and does the file operations that the log has deferred
// (log.Chores). It deletes only committed records.
type Maintenance struct {
	log    *log.Log
	tiers  *Tiers
	core   *replication.Replica
	health *health
	events eventQueue
	// apart is PartitionConfig.ChoresApart.
	apart bool
}

// BeginChores returns the log's deferred work, or nil if there is none or it is in progress. The caller releases the
// mutex, calls Run, and passes the result to EndChores.
func (m *Maintenance) BeginChores() *log.Chores {
	if !m.health.usable() {
		return nil
	}
	return m.log.BeginChores()
}

// EndChores takes the result of Run. An error takes the directory offline, as that of an append does.
func (m *Maintenance) EndChores(now ident.Instant, c *log.Chores, runErr error) {
	if err := m.log.EndChores(c, runErr); err != nil && !m.health.closed {
		m.health.fail(now, "chores", err)
	}
}

// drain does the deferred work, or requests it from the caller.
func (m *Maintenance) drain(now ident.Instant, out *Output) {
	if m.apart {
		out.Chores = m.health.usable() && m.log.ChoresWanted()
	} else if c := m.BeginChores(); c != nil {
		m.EndChores(now, c, c.Run())
	}
}

// DeleteOldSegments deletes the oldest segments that exceed a limit and lie below the high watermark. nowMs is the wall
// clock in ms since 1970. A disk error takes the directory offline.
func (m *Maintenance) DeleteOldSegments(now ident.Instant, nowMs int64, limits log.Limits) (segments int, bytes int64, err error) {
	if m.health.failure != nil {
		return 0, 0, m.health.failure
	}
	if m.tiers.inUse() {
		segments, bytes, err = m.tiers.retain(now, nowMs, limits)
	} else {
		segments, bytes, err = m.log.DeleteOldSegments(nowMs, limits, m.core.HighWatermark())
	}
	if suspect(m.log, err) {
		return segments, bytes, nil
	}
	if err != nil {
		m.health.fail(now, "retention", err)
	} else if segments > 0 {
		m.events.step(now, replication.LogStartRaised{})
	}
	return segments, bytes, err
}
