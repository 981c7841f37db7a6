package kafkaapi

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/fetchtag"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// partitionFetchResult is the outcome of a fetch for one partition.
type partitionFetchResult struct {
	key    replication.FetchKey
	id     ident.TopicPartition
	ask    exec.Fetch
	result replication.FetchAnswer
	answer wire.FetchPartition
	bytes  int
	// through is exec.FetchResult.Through.
	through replication.EpochEnd
	urgent  bool
	// unconfirmed is set if only a confirmed leader may send the result; see leaderConfirmer.
	unconfirmed bool
}

// lacksPosition reports whether the reader has got to an offset or epoch that this leader's log has not.
func (l *partitionFetchResult) lacksPosition() bool {
	return !l.result.AtFollower && l.result.Diverging != replication.NoEpochEnd && l.ask.Offset >= l.result.LogStart
}

// needsConfirmation reports whether the evaluation must be repeated once op.leads is known.
func (op *fetchOp) needsConfirmation() bool {
	if op.reader.consumer && op.leads == nil {
		for i := range op.looked {
			if op.looked[i].unconfirmed {
				return true
			}
		}
	}
	return false
}

// idle says that there is nothing that the reader waits for.
func (l *partitionFetchResult) idle() bool {
	return l.result.Code == replication.None && l.result.Diverging == replication.NoEpochEnd &&
		l.result.From >= l.result.Below && !l.tells()
}

// tells says whether the request is answered because of it, whatever the bytes.
func (l *partitionFetchResult) tells() bool {
	return l.result.Code != replication.None || l.result.Diverging != replication.NoEpochEnd || l.result.TellsLogStart(l.ask.Fetch) ||
		l.result.Redirect || l.urgent
}

// verdict says what the session is to do with the i-th partition of the round.
func (op *fetchOp) verdict(i int) replication.Verdict {
	l := &op.looked[i]
	switch {
	case !op.answered && op.full || op.overtaken || op.withheld:
		return replication.Waiting
	case l.idle() && !op.round[i].Tells(l.result, false):
		return replication.Parked
	case op.answered && (l.bytes > 0 || l.tells()):
		return replication.Served
	}
	return replication.Waiting // for enough, for room for its records, or for the answer that tells its news
}

// lookLimit is for how long a request of a session goes from replica to replica when it has enough. A replica that writes
// to a slow disk keeps it waiting, and many of them would until the reader gives up.
const lookLimit = 500 * time.Millisecond

// look asks the replicas of all partitions that have news, in the order of their turns, and says whether there is enough
// to answer: records, an error, or a divergence.
func (op *fetchOp) look(in *loop.Inline) bool {
	r := op.reader
	r.mu.Lock()
	if !op.overtaken { // otherwise the next request reads them
		op.round = r.parts.Take(op.round)
	}
	empty := r.parts.Len() == 0
	r.mu.Unlock()
	op.looked, op.remoteHeld = slices.Grow(op.looked, len(op.round))[:len(op.round)], 0
	// A fetch of nothing waits for nothing: no partition could ever wake it.
	total, enough := 0, empty || op.minBytes <= 0
	image := r.handler.replicas.Image()
	limit := r.handler.clock.Now().Add(lookLimit)
	rack := readableRack(image, r.rack, op.req.ListenerName())
	for i, p := range op.round {
		l := &op.looked[i]
		op.lookAt(image, rack, p, l, total, in)
		total += l.bytes
		enough = enough || l.tells() || total >= op.minBytes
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
	clear(op.looked[n:])
	op.round, op.looked = op.round[:n], op.looked[:n]
}

// lookAt asks the replica of one partition. One of a session that has nothing is parked at once.
func (op *fetchOp) lookAt(image *metadata.Image, rack string, p *readerPart, l *partitionFetchResult, total int, in *loop.Inline) {
	r := op.reader
	*l = partitionFetchResult{key: p.Key, answer: wire.NewFetchPartition(p.Key.Index)}
	l.ask = exec.Fetch{Fetch: p.Look(), MaxBytes: max(0, min(p.MaxBytes, op.maxBytes-total))}
	l.ask.MinOne = total == 0 && !op.probes()
	l.ask.Rack, l.ask.ReadCommitted = rack, op.readCommitted && r.consumer
	l.ask.Sent = p.Of.stream.Sent()
	replica, code := op.find(image, p, l)
	if code != nil {
		l.refuse(code)
		return
	}
	slot := &p.Of
	if slot.reader == nil {
		slot.reader, slot.part = r, p
	}
	result, open := slot.watch.Fetch(replica, l.ask, slot, in, func(result replication.FetchAnswer) bool {
		l.result, l.urgent = result, r.session && p.Urgent(result)
		return r.session && l.idle()
	})
	l.unconfirmed = open && r.consumer && l.lacksPosition() && (op.leads == nil || !op.leads(l.id))
	if !open || l.unconfirmed {
		l.refuse(kerr.NotLeaderForPartition)
		return
	}
	if l.result.AtFollower {
		r.handler.readAsFollower.Store(true)
	}
	if l.fill(result); result.Remote {
		op.readRemote(l, slot)
	}
	fetchtag.SetLeaderLog(&l.answer.UnknownTags, result.LeaderLog)
}

// find resolves the partition by today's metadata: a topic may have been made, deleted or made anew since it was asked for.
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
	l.id = ident.TopicPartition{Topic: topic.ID, Index: p.Key.Index}
	return r.handler.replicas.Hosted(topic, p.Key.Index)
}

// refuse is for a partition that isn't read at all.
func (l *partitionFetchResult) refuse(code *kerr.Error) {
	l.result = replication.FetchAnswer{
		Code: replication.Code(code.Code), HighWatermark: ident.UnknownOffset, LogStart: ident.UnknownOffset, Diverging: replication.NoEpochEnd,
	}
	l.answer.ErrorCode = code.Code
}

func (l *partitionFetchResult) fill(result exec.FetchResult) {
	a := &l.answer
	a.ErrorCode = int16(l.result.Code)
	a.HighWatermark, a.LogStartOffset = int64(l.result.HighWatermark), int64(l.result.LogStart)
	a.LastStableOffset = int64(result.LastStable)
	for _, t := range result.Aborted {
		a.AbortedTransactions = append(a.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: t.ProducerID, FirstOffset: int64(t.First)})
	}
	if l.result.Redirect {
		a.PreferredReadReplica = int32(l.result.Preferred)
	}
	if l.result.Diverging != replication.NoEpochEnd {
		a.DivergingEpoch.Epoch, a.DivergingEpoch.EndOffset = int32(l.result.Diverging.Epoch), int64(l.result.Diverging.End)
	}
	l.bytes, l.through = result.Records.Bytes, result.Through
	if len(result.Records.Ranges) > 0 {
		records := result.Records // escapes, so it is copied only here
		a.Records = segmentsOf(records)
		a.Release = records.Release
	}
	if len(result.Seed) > 0 {
		l.bytes, a.Records = len(result.Seed), []wire.Segment{{Bytes: result.Seed}}
	}
}

// segmentsOf makes a log's file ranges parts of a response.
func segmentsOf(chunk log.Chunk) []wire.Segment {
	segments := make([]wire.Segment, 0, len(chunk.Ranges))
	for _, r := range chunk.Ranges {
		segments = append(segments, wire.Segment{File: r.File, Offset: r.Pos, Length: int64(r.Len)})
	}
	return segments
}

// release lets go of the records that were found.
func (op *fetchOp) release() {
	for i := range op.looked {
		if a := &op.looked[i].answer; a.Release != nil {
			a.Release()
			a.Release = nil
		}
	}
}

// park has every partition that was looked at wake the reader when there is more.
func (op *fetchOp) park() {
	for i, p := range op.round {
		l := &op.looked[i]
		if l.tells() || op.reader.session && l.idle() {
			continue // lookAt has parked the idle ones of a session
		}
		if !p.Of.watch.Delay(l.ask, l.result.Below, &p.Of) {
			op.reader.news(p, true, nil)
		}
	}
}
