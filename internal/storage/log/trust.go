package log

import (
	"fmt"
	"math"
	"slices"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// The owner's checkpoints have no checksum, so a flipped bit can turn one offset into another. Recovery compares them
// with the log's files, so that one wrong digit neither removes nor hides records.

// weighRecoveryPoint accepts a plausible recovery point even if it may be too high. Torn records are then
// re-replicated, whereas a low one could discard flushed records. If it is out of the last segment's reach, the whole
// log is scanned. A metadata log always is, and its recovery point only rules out torn writes below it.
func (r *recovery) weighRecoveryPoint(clean bool) {
	last := r.active()
	r.scanPoint = r.cfg.RecoveryPoint
	r.reached = r.cfg.RecoveryPoint
	r.closedAt = noOffset
	if r.cfg.StopOnCorruption {
		r.scanPoint = 0
		r.reached = 0
		return
	}
	newest := r.producers.NewestSnapshot()
	if r.cfg.CleanShutdown && newest == r.reached && newest >= last.base {
		r.closedAt = newest
	}
	switch {
	case clean && newest == last.next && newest < r.reached:
		// The state of the producers was written as the log was closed, and where it ended is its file's name.
		r.report.note("the recovery point %d is wrong: the log was closed at its end, offset %d", r.reached, newest)
		r.reached = newest
	case r.reached-last.base > r.furthest(last):
		r.report.note("the recovery point %d is implausible because the last segment begins at %d; scanning the entire log",
			r.reached, last.base)
		r.scanPoint = 0
		r.reached = newest
	}
	if clean {
		r.reached = max(r.reached, newest)
	}
}

// furthest is how many offsets the segment may have had: one for each byte that fits into it, where compaction leaves
// no gaps.
func (r *recovery) furthest(s *segment) ident.Offset {
	if r.gaps.possible() {
		return math.MaxInt32
	}
	return ident.Offset(min(max(r.cfg.SegmentBytes, s.size), math.MaxInt32))
}

// missTail records flushed offsets that are missing from the end of the log as corrupt.
func (r *recovery) missTail() {
	if a := r.active(); a.next < r.reached {
		cause := fmt.Errorf(
			"the log ends at offset %d, but had been flushed to %d: its last file is missing or truncated",
			a.next, r.reached)
		a.setDamage(append(slices.Clone(a.damage()), bad{a.size, a.size, a.next, r.reached, cause}))
	}
}

// weighStart returns the log start, given the stored leader epochs or nil. A start is checkpointed only after a flush
// has covered it (DurableStartOffset). So it is wrong if it lies beyond the end, if a whole segment lies below it, or
// if the leader epochs begin before it. Apache Kafka can leave the second case, but exposing deleted records is safer
// than hiding live ones.
func (r *recovery) weighStart(table *epoch.Table) ident.Offset {
	first, end, checkpointed := r.segments[0].base, r.active().next, r.cfg.StartOffset
	if checkpointed <= first || r.cfg.StopOnCorruption {
		return max(checkpointed, first) // the start of a metadata log is a snapshot's end, wherever the log is
	}
	epochsFrom := ident.UnknownOffset
	if table != nil && len(table.Entries()) > 0 {
		epochsFrom = table.Entries()[0].Start
	}
	var why string
	switch {
	case checkpointed > end:
		why = fmt.Sprintf("the log ends at %d", end)
	case len(r.segments) > 1 && r.segments[1].base < checkpointed:
		why = fmt.Sprintf("a segment that ends at %d still exists", r.segments[1].base)
	case epochsFrom >= 0 && epochsFrom < checkpointed:
		why = fmt.Sprintf("its leader epochs begin at %d", epochsFrom)
	default:
		return checkpointed
	}
	start := first
	if epochsFrom > first && epochsFrom <= end {
		start = epochsFrom
	}
	what := fmt.Sprintf("ignoring checkpointed log start offset %d because %s; the log starts at %d",
		checkpointed, why, start)
	if checkpointed <= end {
		// Apache Kafka leaves segments below a log start for minutes.
		what += fmt.Sprintf("; if the records from there to %d had been deleted (Apache Kafka removes "+
			"their segments some minutes after DeleteRecords), they are readable again: "+
			"delete them again, on the partition's leader, up to offset %d", checkpointed-1, checkpointed)
	}
	r.report.note("%s", what)
	return start
}

// firstToScan returns the first segment that is not entirely below the recovery point, or the last one. A segment that
// ends at the recovery point may have been sealed after that flush, so its index may be unsynced or outdated.
func (r *recovery) firstToScan() int {
	i := 0
	for i < len(r.segments)-1 && r.segments[i+1].base < r.scanPoint {
		i++
	}
	return i
}
