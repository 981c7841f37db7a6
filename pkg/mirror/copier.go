package mirror

import (
	"errors"
	"time"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// CompareBytes is how much of each log one step of a comparison reads.
	CompareBytes = 256 << 10
	// MaxOpenTransactions limits the open transactions of a partition, whose producers cannot be evicted.
	MaxOpenTransactions = 10_000

	// retryDelay follows an error. recheckDelay follows a finding that lasts until a log or the link changes.
	retryDelay   = 500 * time.Millisecond
	recheckDelay = 10 * time.Second
)

// Time is the monotonic time and the wall clock, in ms since 1970.
type Time struct {
	Monotonic  ident.Instant
	WallMillis int64
}

// Kind is the kind of a Request.
type Kind uint8

// Kinds of requests.
const (
	// Idle needs nothing from the source for now.
	Idle Kind = iota
	// Replicating waits for the local followers, which usually takes milliseconds.
	Replicating
	// Bounds needs the source's log start offset and high watermark, for OnBounds.
	Bounds
	// Compare and Copy need uncommitted records from Offset on, for OnFetch. For Compare, CompareBytes suffice.
	Compare
	Copy
)

// Request is what a Copier needs next.
type Request struct {
	Kind   Kind
	Offset ident.Offset
}

// Fetched is the source's response to a fetch. Records may end with a partial batch, and are changed in place.
type Fetched struct {
	LogStart, HighWatermark, LastStable ident.Offset
	Records                             []byte
}

// Copier copies one partition under one link, in one local leader epoch. It is not safe for concurrent use.
type Copier struct {
	link mirrorlink.Link
	log  Log

	// step is Bounds, Compare or Copy. Only in Copy is the log known to be a prefix of the source's.
	step    Kind
	search  search
	retryAt ident.Instant
	problem *nodeapi.MirrorProblem
	// gaps has the findings that the link lacks.
	gaps mirrorlink.Gaps
	// concluded is set while the result of the search holds, because nothing can have truncated the source since.
	concluded bool
	// aligned is the log end at which the last comparison succeeded, or -1.
	aligned ident.Offset
	// inFlight has the log ends after the last 2 appends. Copying waits for the earlier one to be committed.
	inFlight [2]ident.Offset

	// sourceStable is the source's last stable offset in the last comparison.
	sourceStable ident.Offset
	progress     progress
	markers      markerWatch
}

// New returns a Copier. previous is nil, or the partition's Copier in this broker's previous leader epoch.
func New(link mirrorlink.Link, log Log, previous *Copier) *Copier {
	c := &Copier{link: link, log: log, step: Bounds, aligned: -1, progress: progress{sourceEnd: -1}}
	if previous != nil {
		c.progress, c.markers = previous.progress.inherited(), previous.markers
	}
	return c
}

// Next returns the request to send. Until its response or OnError, it returns the same one.
func (c *Copier) Next(now Time) Request {
	local, err := c.log.State()
	if err != nil || now.Monotonic < c.retryAt || c.link.State == mirrorlink.Closing {
		return Request{}
	}
	switch c.progress.committed(local.HighWatermark); {
	case c.step == Compare:
		return Request{Compare, c.search.probe}
	case c.step == Copy && local.HighWatermark < c.inFlight[0]:
		return Request{Kind: Replicating}
	}
	return Request{c.step, local.End}
}

// Close does the work of the state Closing. The caller repeats it until Progress reports that it is done.
func (c *Copier) Close(now Time) {
	local, err := c.log.State()
	if c.problem = nil; err == nil && local.OpenTransactions > 0 {
		err = c.log.AbortTransactions(now.WallMillis)
	}
	c.failed(now, err)
}

// OnError reports that a request has failed, or that the source's leader has changed. problem is nil if the error is
// ordinary, such as an election.
func (c *Copier) OnError(now Time, problem *nodeapi.MirrorProblem) {
	c.step, c.aligned, c.concluded = Bounds, -1, false
	c.progress.settledAt = nil
	if problem != nil {
		c.problem, c.retryAt = problem, now.Monotonic.Add(retryDelay)
	}
}

// failed handles an error of the log, and reports whether there was one.
func (c *Copier) failed(now Time, err error) bool {
	switch {
	case err == nil:
	case errors.Is(err, ErrInvalid):
		c.stop(now, nodeapi.MirrorInvalid, "%v", err)
	default:
		c.OnError(now, nodeapi.Problemf(nodeapi.MirrorLocalError, "%v", err))
	}
	return err != nil
}

// stop reports a finding. The Copier keeps no memory of it, but finds it again for as long as it holds.
func (c *Copier) stop(now Time, reason, format string, args ...any) {
	c.OnError(now, nodeapi.Problemf(reason, format, args...))
	c.retryAt = now.Monotonic.Add(recheckDelay)
}

// mayCross reports whether the link records a gap. If not, the Copier stops, and reports the gap to the operator.
func (c *Copier) mayCross(now Time, gap mirrorlink.Gaps) bool {
	if c.link.Gaps&gap == 0 {
		c.gaps |= gap
		c.stop(now, nodeapi.MirrorPending, "the copy has met a gap, and continues once the operator has recorded it")
	}
	return c.link.Gaps&gap != 0
}

// OnFetch takes the response to a request of the kinds Compare and Copy. sent is when it was sent.
func (c *Copier) OnFetch(sent, now Time, f Fetched) {
	local, err := c.log.State()
	if c.failed(now, err) {
		return
	}
	if c.step == Compare {
		c.sourceStable = f.LastStable
		c.compare(now, local, f.Records)
		return
	}
	records, compacted, err := c.selectBatches(local, f.Records)
	if errors.Is(err, errStraddles) && f.LogStart == local.End && local.End > local.Start { // No comparison could reveal it.
		c.stop(now, nodeapi.MirrorTruncated, "the source has replaced and then deleted the offsets before %d; spec.resync discards the copy and continues after them", local.End)
		return
	} else if errors.Is(err, errStraddles) {
		c.OnError(now, nodeapi.Problemf(nodeapi.MirrorInvalid, "%v", err))
		return
	}
	if !c.mayAppend(now, local, records, compacted) {
		return
	}
	if end := local.End; len(records) > 0 {
		if c.failed(now, c.append(end, records)) {
			return
		}
		var stateErr error
		if local, stateErr = c.log.State(); c.failed(now, stateErr) {
			return
		}
		c.inFlight = [2]ident.Offset{c.inFlight[1], local.End}
		c.markers.appended(sent.WallMillis, end, local)
	}
	if !c.failed(now, err) {
		c.follow(sent, local, f)
	}
}

var errStraddles = errors.New("a batch of the source overlaps the end of the copy, so the source does not keep its batches as they were written")

// selectBatches returns the whole batches that continue the log, and whether compaction has removed records among them.
// With an error, those before the invalid one are still returned.
func (c *Copier) selectBatches(local LogState, records []byte) (selected []byte, compacted bool, err error) {
	next, size := local.End, 0
	opening := MaxOpenTransactions - local.OpenTransactions
	for rest := records; len(rest) > 0; {
		_, after, h, err := batch.Next(rest)
		switch {
		case len(rest) > 16 && rest[16] < batch.Magic: // Such a message can be shorter than a batch's header.
			return records[:size], compacted, invalidf("offset %d has the message format of Kafka 0.10 or earlier; delete those records from the source", next)
		case errors.Is(err, batch.ErrTruncated):
			return records[:size], compacted, nil
		case err != nil:
			return records[:size], compacted, invalidf("at offset %d: %v", next, err)
		case h.BaseOffset < next && (size > 0 || local.End > local.Start || h.NextOffset() <= next):
			return nil, false, errStraddles
		case h.BaseOffset-next > maxFillerOffsets && size > 0: // Only the gap before the first batch gets fillers.
			return records[:size], compacted, nil
		case h.IsTransactional() && !h.IsControl() && opening <= 0 && size > 0:
			return records[:size], compacted, nil // The next fetch knows how many of them are still open.
		case h.IsTransactional() && !h.IsControl() && opening <= 0:
			return nil, false, invalidf("the partition has reached the limit of %d open transactions", MaxOpenTransactions)
		case h.IsTransactional() && !h.IsControl():
			opening--
		}
		compacted = compacted || h.BaseOffset > next || h.NumRecords <= h.LastOffsetDelta
		next, size, rest = h.NextOffset(), size+h.Size(), after
	}
	return records[:size], compacted, nil
}

// follow applies what a fetch has revealed about the source, once its records are appended.
func (c *Copier) follow(sent Time, local LogState, f Fetched) {
	c.problem, c.progress.sourceStart = nil, f.LogStart
	if start := min(f.LogStart, local.HighWatermark); start > local.Start {
		c.log.DeleteBelow(start)
	}
	caughtUp := local.End >= f.HighWatermark
	c.progress.observe(sent, f.HighWatermark, caughtUp && local.OpenTransactions == 0)
	c.progress.committed(local.HighWatermark)
	// A last stable offset beyond the copy can be due to a marker that the next fetch returns.
	ended := max(local.FirstOpen, f.LogStart) < f.LastStable && f.LastStable <= local.End
	if caughtUp && local.OpenTransactions > 0 && ended {
		c.stopWithoutMarker(sent, local)
	}
}

// mayMissTombstones reports whether the source has had the time to remove a tombstone that the log needs. A tombstone stays for
// delete.retention.ms after it was written, and the log has all that were written before it was last complete.
func (c *Copier) mayMissTombstones(now Time, local LogState) bool {
	completeAtMs := c.progress.completeAtMs
	if !c.progress.measured { // A resync renews SeededAtMs even for the partitions that keep their records.
		completeAtMs = max(completeAtMs, c.link.SeededAtMs)
	}
	source := c.sourceCompaction(local)
	return source.Enabled && now.WallMillis-completeAtMs > source.DeleteRetentionMs
}

// sourceCompaction assumes that the log has the source's configs, unless the link records them.
func (c *Copier) sourceCompaction(local LogState) mirrorlink.Compaction {
	if c.link.Compaction.Known {
		return c.link.Compaction
	}
	return mirrorlink.Compaction{Enabled: local.Compacted, DeleteRetentionMs: local.DeleteRetentionMs}
}
