package mirror

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func invalidf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

// OnBounds takes the response to a request of the kind Bounds, and starts a comparison.
func (c *Copier) OnBounds(now Time, start, end ident.Offset) {
	local, err := c.log.State()
	if err == nil && (start < 0 || end < start) {
		err = invalidf("its log spans the offsets from %d to %d", start, end)
	}
	if c.failed(now, err) {
		return
	}
	if !c.link.State.Copies() && local.Start == local.End {
		c.progress.restart()
	}
	c.progress.sourceStart, c.sourceStable = start, start
	c.progress.bound(end)
	switch {
	case !c.link.State.Copies() && local.Start == local.End && local.End != start: // Its offset proves nothing, and it has nothing to lose.
		c.reposition(now, start, true)
		return
	case c.link.State == mirrorlink.Discarding && (start < local.LatestStart || c.link.Recopy && local.Start < local.End):
		// A log grows only at its end.
		c.reposition(now, start, true)
		return
	case start > local.End, start == local.End && start > local.Start && c.link.State == mirrorlink.Discarding:
		c.skipTo(now, local, start)
		return
	}
	// The source's compaction must not hide a truncation that was found.
	truncated := c.link.Truncated || c.problem != nil && c.problem.Reason == nodeapi.MirrorTruncated
	from, to := max(local.Start, start), min(local.End, end)
	if c.concluded && from == c.search.from && to == c.search.to { // A topic can wait for a consent for days.
		c.conclude(now, local)
		return
	}
	c.search, c.concluded = newSearch(from, to, !c.link.State.Copies() || truncated), false
	if c.step = Compare; c.search.from >= c.search.to {
		c.search.agreed = c.search.to
		c.conclude(now, local)
	}
}

// skipTo handles a source whose log starts beyond the end of the copy.
func (c *Copier) skipTo(now Time, local LogState, start ident.Offset) {
	switch state := c.link.State; {
	case state == mirrorlink.Discarding, state == mirrorlink.Seeding && local.End == 0:
		c.reposition(now, start, true)
	case local.End == 0, state == mirrorlink.Seeding:
		if c.mayCross(now, mirrorlink.SkippedRecords) {
			c.reposition(now, start, true)
		}
	default:
		c.stop(now, nodeapi.MirrorOvertaken, "the source has deleted the offsets from %d to %d before they were copied; "+
			"spec.resync discards the copy and continues after them", local.End, start-1)
	}
}

func (c *Copier) compare(now Time, local LogState, source []byte) {
	if c.search.probe < local.Start { // Retention has passed it.
		c.OnError(now, nil)
		return
	}
	ours, err := c.log.Read(c.search.probe, CompareBytes)
	if c.failed(now, err) {
		return
	}
	o := compareChunks(ours, source)
	switch _, _, _, err := batch.Next(source); {
	case errors.Is(err, batch.ErrTruncated): // Other partitions have filled the response.
		return
	case err != nil:
		o.different = true
	}
	for h := range headers(ours) {
		if h.NextOffset() <= o.agreed || !o.different && !c.search.strict {
			c.progress.estimate(min(h.MaxTimestamp, now.WallMillis))
		}
	}
	if c.search.advance(o) {
		c.conclude(now, local)
	}
}

// conclude acts on the result of the search.
func (c *Copier) conclude(now Time, local LogState) {
	agreed := c.search.agreed
	stale := c.link.State == mirrorlink.Discarding && c.cannotContinue(now, local, agreed)
	switch state := c.link.State; {
	case agreed == local.End && !stale:
		c.align(now, agreed)
	case state == mirrorlink.Discarding && (stale || agreed <= c.search.from || agreed < local.CompactedBelow):
		// Compaction may have removed records in favour of those that are discarded.
		c.reposition(now, c.progress.sourceStart, true)
	case state == mirrorlink.Discarding:
		c.reposition(now, agreed, false)
	case state == mirrorlink.Checking:
		c.stop(now, nodeapi.MirrorDiverged, "the offsets from %d to %d differ from the source's, or it no longer has them; spec.resync discards them", agreed, local.End-1)
	default:
		c.stop(now, nodeapi.MirrorTruncated, "the source has lost or replaced the offsets from %d to %d; spec.resync discards them here too, "+
			"and a forced promotion keeps them", agreed, local.End-1)
	}
	c.concluded = c.link.State != mirrorlink.Discarding
}

// cannotContinue reports whether the source may lack a tombstone or a transaction marker that the common prefix needs.
func (c *Copier) cannotContinue(now Time, local LogState, agreed ident.Offset) bool {
	behind := agreed < c.progress.sourceEnd
	unmarked := c.markers.lost || local.FirstOpen < c.progress.sourceStart || !behind && local.FirstOpen < c.sourceStable
	if local.OpenTransactions > 0 && unmarked {
		return true
	}
	return behind && local.End > local.Start && c.mayMissTombstones(now, local)
}

func (c *Copier) reposition(now Time, to ident.Offset, full bool) {
	if !c.failed(now, c.log.Reposition(to, full)) {
		c.inFlight, c.markers = [2]ident.Offset{}, markerWatch{}
		if full {
			c.progress.restart()
		}
		c.OnError(now, nil) // The next comparison confirms the result.
	}
}

// align records that the log is a prefix of the source's. While it copies, only a successful fetch ends a problem.
func (c *Copier) align(now Time, end ident.Offset) {
	c.step, c.aligned = Copy, end
	if !c.link.State.Copies() {
		c.step, c.retryAt, c.problem = Bounds, now.Monotonic.Add(recheckDelay), nil
	}
}
