package kafkaapi

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// partitionFetchResult is the outcome of a fetch for one partition.
type partitionFetchResult struct {
	key      replication.FetchKey
	id       ident.TopicPartition
	request  exec.Fetch
	result   replication.ReadResult
	response wire.FetchPartition
	bytes    int
	offsets  int64  // that the records cover, from the requested one on
	topic    string // empty unless it exists and the reader may read it
	// records are those of the response that are in the local log, or nil.
	records *log.Chunk
	// through is exec.FetchResult.Through.
	through replication.EpochEnd
	urgent  bool
	// unconfirmed is set if only a confirmed leader may send the result; see leaderConfirmer.
	unconfirmed bool
}

// lacksPosition reports whether the reader's offset or epoch is missing from this leader's log.
func (l *partitionFetchResult) lacksPosition() bool {
	return !l.result.AtFollower && l.result.Diverging != replication.NoEpochEnd && l.request.Offset >= l.result.LogStart
}

// needsConfirmation reports whether the evaluation must be repeated once op.leads is known.
func (op *fetchOp) needsConfirmation() bool {
	if op.reader.consumer && op.leads == nil {
		for i := range op.results {
			if op.results[i].unconfirmed {
				return true
			}
		}
	}
	return false
}

// idle reports whether the partition has neither records nor anything else for the reader.
func (l *partitionFetchResult) idle() bool {
	return l.result.Code == replication.None && l.result.Diverging == replication.NoEpochEnd &&
		l.result.From >= l.result.Below && !l.forcesResponse()
}

// forcesResponse reports whether the result ends the wait regardless of minBytes.
func (l *partitionFetchResult) forcesResponse() bool {
	return l.result.Code != replication.None || l.result.Diverging != replication.NoEpochEnd || l.result.RaisesLogStart(l.request.Fetch) ||
		l.result.Redirect || l.urgent
}

// verdict returns the next state, in the session, of the i-th partition of the round.
func (op *fetchOp) verdict(i int) replication.Verdict {
	l := &op.results[i]
	switch {
	case !op.responded && op.full || op.overtaken || op.withheld:
		return replication.Waiting
	case l.idle() && !op.round[i].MustSend(l.result, false):
		return replication.Delayed
	case op.responded && (l.bytes > 0 || l.forcesResponse()):
		return replication.Served
	}
	return replication.Waiting // for minBytes, for room for its records, or for a response that reports its change
}

// evaluationLimit is how long an evaluation that can already respond continues to read partitions. Each replica that
// writes to a slow disk delays it, and many of them would make the request time out.
const evaluationLimit = 500 * time.Millisecond

// evaluate reads the partitions that have changed, in the session's order. It reports whether there is enough to respond:
// minBytes of records, an error, or a diverging epoch.
func (op *fetchOp) evaluate(in *loop.Inline) bool {
	r := op.reader
	r.mu.Lock()
	if !op.overtaken { // otherwise the next request reads them
		op.round = r.parts.Take(op.round)
	}
	empty := r.parts.Len() == 0
	r.mu.Unlock()
	op.results = slices.Grow(op.results, len(op.round))[:len(op.round)]
	op.remoteHeld = 0
	// A fetch without partitions responds immediately, because nothing could wake it.
	total, enough := 0, empty || op.minBytes <= 0
	image := r.handler.replicas.Image()
	limit := r.handler.clock.Now().Add(evaluationLimit)
	rack := readableRack(image, op.route.rack, op.req.ListenerName())
	for i, p := range op.round {
		l := &op.results[i]
		op.readPartition(image, rack, p, l, total, in)
		total += l.bytes
		enough = enough || l.forcesResponse() || total >= op.minBytes
		if enough && op.mayOmit() && r.handler.clock.Now() >= limit {
			op.endRound(i + 1)
			break
		}
	}
	return enough
}

// mayOmit reports whether the response can leave partitions to the next one. Kafka's fetchers reject a response to a
// full request that lacks a partition, but a follower that sends a window accepts it.
func (op *fetchOp) mayOmit() bool { return !op.full || op.reader.session && op.window > 0 }

// endRound leaves all but the first n partitions of the round to the next request, where they come first.
func (op *fetchOp) endRound(n int) {
	op.reader.mu.Lock()
	defer op.reader.mu.Unlock()
	op.reader.parts.Return(op.round[n:], func(int) replication.Verdict { return replication.Waiting })
	clear(op.round[n:])
	clear(op.results[n:])
	op.round = op.round[:n]
	op.results = op.results[:n]
}

// readPartition reads one replica. In a session, an idle partition starts to watch its replica in the same call.
func (op *fetchOp) readPartition(image *metadata.Image, rack string, p *readerPart, l *partitionFetchResult, total int, in *loop.Inline) {
	r := op.reader
	*l = partitionFetchResult{key: p.Key, response: wire.NewFetchPartition(p.Key.Index)}
	l.request = exec.Fetch{Fetch: p.NextFetch(), MaxBytes: max(0, min(p.MaxBytes, op.maxBytes-total))}
	l.request.MinOne = total == 0 && !op.probes()
	l.request.Relayed = op.relay.inRounds
	if op.betweenRounds() {
		l.request.MaxBytes, l.request.MinOne = 0, false
	}
	l.request.Rack = rack
	l.request.ReadCommitted = op.readCommitted && r.consumer
	l.request.Sent = p.Of.stream.Sent()
	replica, code := op.find(image, p, l)
	if code != nil {
		l.reject(code)
		return
	}
	if r.consumer && op.sendBack(image, rack, replica, p, l) {
		return
	}
	slot := &p.Of
	if slot.reader == nil {
		slot.reader = r
		slot.part = p
	}
	result, open := slot.watch.Fetch(replica, l.request, slot, in, func(result replication.ReadResult) bool {
		l.result = result
		l.urgent = r.session && p.Urgent(result)
		return r.session && l.idle()
	})
	l.unconfirmed = open && r.consumer && l.lacksPosition() && (op.leads == nil || !op.leads(l.id))
	if !open || l.unconfirmed || op.route.rejects(&l.result) {
		l.reject(kerr.NotLeaderForPartition)
		return
	}
	if l.result.AtFollower {
		r.handler.readAsFollower.Store(true)
	}
	l.fill(result)
	if result.Remote {
		op.readRemote(l, slot)
	}
	fetchstream.SetLeaderLog(&l.response.UnknownTags, result.LeaderLog)
}

// find resolves the partition in the current metadata, because its topic may have been created, deleted or recreated
// since the session added it.
func (op *fetchOp) find(image *metadata.Image, p *readerPart, l *partitionFetchResult) (*replicas.Replica, *kerr.Error) {
	r := op.reader
	var topic *metadata.Topic
	var code *kerr.Error
	if r.consumer {
		topic, code = authorizedTopic(op.req, wire.OpRead, image, r.byID, p.Key.Name, p.Key.Topic)
	} else {
		topic, code = resolveTopic(image, r.byID, p.Key.Name, p.Key.Topic)
	}
	if code != nil {
		return nil, code
	}
	l.id, l.topic = ident.TopicPartition{Topic: topic.ID, Index: p.Key.Index}, topic.Name
	return r.handler.replicas.Hosted(topic, p.Key.Index)
}

// reject replaces the result with an error.
func (l *partitionFetchResult) reject(code *kerr.Error) {
	l.result = replication.ReadResult{
		Code: replication.Code(code.Code), HighWatermark: ident.UnknownOffset, LogStart: ident.UnknownOffset, Diverging: replication.NoEpochEnd,
	}
	l.response.ErrorCode = code.Code
}

func (l *partitionFetchResult) fill(result exec.FetchResult) {
	a := &l.response
	a.ErrorCode = int16(l.result.Code)
	a.HighWatermark = int64(l.result.HighWatermark)
	a.LogStartOffset = int64(l.result.LogStart)
	a.LastStableOffset = int64(result.LastStable)
	for _, t := range result.Aborted {
		a.AbortedTransactions = append(a.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: t.ProducerID, FirstOffset: int64(t.First)})
	}
	if l.result.Redirect {
		a.PreferredReadReplica = int32(l.result.Preferred)
	}
	if l.result.Diverging != replication.NoEpochEnd {
		a.DivergingEpoch.Epoch = int32(l.result.Diverging.Epoch)
		a.DivergingEpoch.EndOffset = int64(l.result.Diverging.End)
	}
	l.bytes = result.Records.Bytes
	l.through = result.Through
	if len(result.Records.Ranges) > 0 {
		records := result.Records // escapes, so it is copied only here
		l.records = &records
		l.offsets = int64(records.Next - max(records.First, result.From))
		a.Records = segmentsOf(records)
		a.Release = records.Release
	}
	if len(result.Seed) > 0 {
		l.bytes = len(result.Seed)
		a.Records = []wire.Segment{{Bytes: result.Seed}}
	}
}

// segmentsOf converts a log's file ranges to segments of a response.
func segmentsOf(chunk log.Chunk) []wire.Segment {
	segments := make([]wire.Segment, 0, len(chunk.Ranges))
	for _, r := range chunk.Ranges {
		segments = append(segments, wire.Segment{File: r.File, Offset: r.Pos, Length: int64(r.Len)})
	}
	return segments
}

// release frees the records that the evaluation has found.
func (op *fetchOp) release() {
	for i := range op.results {
		if a := &op.results[i].response; a.Release != nil {
			a.Release()
			a.Release = nil
		}
	}
}

// watchPartitions has the replica of each evaluated partition wake the reader when it changes.
func (op *fetchOp) watchPartitions() {
	for i, p := range op.round {
		l := &op.results[i]
		if l.forcesResponse() || op.reader.session && l.idle() {
			continue // readPartition already watches the idle partitions of a session
		}
		if !p.Of.watch.Delay(l.request, l.result.Below, &p.Of) {
			op.reader.partitionChanged(p, true, nil)
		}
	}
}
