package queues

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/node/tiering"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/share"
)

// maxReadBytes limits one partition's batches in a response, unless the first is larger.
const maxReadBytes = 4 << 20

// take locks records for a fetch, and reduces its limits accordingly. It wakes the next fetch unless the partition is
// drained, in which case whatever changes that will wake one.
func (p *partition) take(f *fetch) Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.o.Clock.Now()
	p.health.used = now
	logStart, _, leads := p.bounds()
	if p.closed != nil {
		p.waiters.wake()
	}
	if !leads || p.closed != nil || p.core == nil {
		return Result{}
	}
	isolation := p.isolations[f.holder]
	if isolation != nil {
		f.isolation = isolation // It may have begun in a session that this one has replaced.
	}
	alone := isolation != nil && isolation.stage == drained
	if !alone && f.suspended(now) {
		p.waiters.wake()
		return Result{}
	}
	defer p.follow()
	p.core.Config = p.queue.config()
	demand := share.Demand{
		Holder: f.holder, Records: f.limits.MaxRecords, Strict: f.limits.Strict, Window: p.core.Config.Window,
		Accompanied: !alone,
	}
	if !p.reserve(demand.Window, optional) {
		demand.Window = minWindow
	}
	a := p.core.Acquire(now, demand, logStart)
	p.expired.Add(float64(a.Expired))
	if a.Done {
		return Result{}
	}
	read, err := p.read(f, a.Next)
	result := Result{ID: p.id}
	if len(read.segments) > 0 {
		defer p.waiters.wake()
		newJob := func() *compression.Job { return p.o.Replicas.DecompressionJob(p.ctx) }
		if result.Batches, err = offer(&a, read, newJob); err != nil {
			// The scan moves the leadership to an intact replica. The corrupt batch can be the first of the next segment.
			p.replica.SuspectOffset(a.Next)
			p.replica.SuspectOffset(read.below - 1)
		}
		if result.Locked, result.Release = a.Locked, read.release; a.Records == 0 {
			read.release()
		}
	}
	if err == nil || a.Records > 0 {
		p.health.records = failure{}
	} else {
		p.health.records.note(now, err)
		p.health.unreadable = a.Next
	}
	failed := err != nil && !errors.Is(err, errLoading)
	switch {
	case a.Isolated:
		isolation.stage = delivered
	case a.Deferred && a.Records == 0:
		f.isolation = p.isolations.begin(p, f.session)
	case a.Records > 0 || failed:
		p.isolations.end(f.holder)
	}
	switch {
	case a.Records == 0 && failed:
		return Result{ID: p.id, Err: kerr.KafkaStorageError}
	case a.Records == 0:
		return Result{}
	}
	p.delivered.Add(float64(a.Records))
	f.delivered, f.remoteHeld = true, f.remoteHeld+read.remoteHeld
	f.limits.MaxRecords -= a.Records
	var bytes int64
	for _, s := range result.Batches {
		bytes += s.Size()
	}
	f.limits.MaxBytes -= int(bytes)
	p.replica.CountTraffic(nodeapi.FlowRead, bytes)
	return result
}

var (
	errNotInBucket = errors.New("the record is not in the bucket, or is corrupt there")
	errLoading     = errors.New("the bucket does not return the record")
)

// logRead is a run of complete batches, in files or in the cache of remote reads.
type logRead struct {
	segments []wire.Segment
	aborts   []share.Abort
	// local has the segments that are files.
	local log.Chunk
	// below is the offset that no batch can reach.
	below      ident.Offset
	remoteHeld int64
	// release is set if there are segments.
	release func()
}

func (p *partition) logFetch(from ident.Offset, maxBytes int, minOne bool) exec.Fetch {
	return exec.Fetch{MaxBytes: maxBytes, MinOne: minOne, Fetch: replication.Fetch{
		Replica: ident.NoNode, BrokerEpoch: -1, LeaderEpoch: p.epoch, Offset: from, LastFetchedEpoch: ident.UnknownEpoch,
		LogStart: ident.UnknownOffset, ReadCommitted: p.core.Config.ReadCommitted,
	}}
}

// read returns the batches from an offset on. If there are none, it arranges for the waiters to be woken.
func (p *partition) read(f *fetch, from ident.Offset) (read logRead, err error) {
	request := p.logFetch(from, min(f.limits.MaxBytes, maxReadBytes), !f.delivered)
	result, open := p.watch.Fetch(p.replica, request, &p.waiters, nil, func(a replication.ReadResult) bool {
		return a.Code == replication.None && a.From >= a.Below
	})
	switch code := kerr.TypedErrorForCode(int16(result.Code)); {
	case !open || code == kerr.NotLeaderForPartition || code == kerr.FencedLeaderEpoch || result.LogStart > from:
		p.waiters.wake() // the next read sees the new bounds
		return read, nil
	case code == kerr.OffsetOutOfRange || code == kerr.OffsetNotAvailable:
		return read, nil // a new leader's high watermark is behind
	case code != nil:
		return read, code
	case result.Remote:
		return p.readRemote(f, layout.Selection{
			From: result.From, Below: result.Below, MaxBytes: request.MaxBytes, MinOne: request.MinOne,
		})
	case result.Records.Bytes == 0 && result.From < result.Below && !request.MinOne:
		p.waiters.wake() // the batch fits another response
	}
	for _, r := range result.Records.Ranges {
		read.segments = append(read.segments, wire.Segment{File: r.File, Offset: r.Pos, Length: int64(r.Len)})
	}
	for _, t := range result.Aborted {
		read.aborts = append(read.aborts, share.Abort{ProducerID: t.ProducerID, First: t.First})
	}
	if len(read.segments) > 0 {
		read.local, read.release, read.below = result.Records, result.Records.Release, result.Records.Next
	}
	return read, nil
}

func (p *partition) readRemote(f *fetch, selection layout.Selection) (read logRead, err error) {
	if p.o.Remote == nil {
		return read, errNotInBucket
	}
	query := tiering.Query{Selection: selection, Partition: p.id, Waiter: &p.waiters, Held: f.remoteHeld}
	if p.o.MultiTenant {
		query.Principal = f.principal
	}
	records := p.o.Remote(query)
	switch {
	case records.Invalid:
		return read, errNotInBucket
	case records.Bytes == 0 && f.delivered:
		p.waiters.wake() // the limits of this response may be the cause
		return read, nil
	case records.Bytes == 0:
		return read, errLoading
	}
	read.release, read.remoteHeld, read.below = records.Release, records.Held, selection.Below
	for _, batches := range records.Batches {
		read.segments = append(read.segments, wire.Segment{Bytes: batches, Lent: true})
	}
	if p.core.Config.ReadCommitted {
		for _, t := range records.Aborts {
			read.aborts = append(read.aborts, share.Abort{ProducerID: t.ProducerID, First: t.First})
		}
	}
	return read, nil
}

// backlog returns the size of the batches after the window, or at least limit if they exceed that or anything else calls for
// a read.
func (p *partition) backlog(limit int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.core == nil || p.closed != nil {
		return 0
	}
	var watch replicas.Watch
	result, _ := watch.Fetch(p.replica, p.logFetch(p.core.End(), limit, true), &p.waiters, nil,
		func(replication.ReadResult) bool { return false })
	if result.Records.Bytes > 0 {
		defer result.Records.Release()
	}
	if result.Code != replication.None || result.Remote || result.Records.Bytes > 0 && result.Records.Next < result.Below {
		return limit
	}
	return result.Records.Bytes
}
