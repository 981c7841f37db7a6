package fetcher

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/relaying"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/replication"
)

// handle processes the response to a request, or its failure.
func (l *fetchLoop) handle(flight *fetchFlight, response kmsg.Response, err error) {
	l.flights[flight.connection]--
	took := time.Since(flight.sent)
	sent := l.owner.Env.Clock.Now().Add(-took)
	i := slices.Index(l.pending, flight)
	current := i >= 0 // otherwise it was overtaken or its session has ended, and it does not affect the session
	if current {
		l.pending = slices.Delete(l.pending, i, i+1)
		l.patience = min(max(2*took, l.patience/2), replicaFetchPatience)
	}
	if errors.Is(err, relaying.ErrDownload) {
		if current {
			l.endSession() // The next one requests the records again, and directly.
		}
		return
	}
	if err != nil {
		l.owner.Leaders.FetchFailed(l.route.Leader, err)
		if current {
			l.failed(err)
		}
		return
	}
	l.owner.Leaders.FetchSucceeded(l.route.Leader)
	resp := response.(*kmsg.FetchResponse)
	if resp.ErrorCode != 0 {
		if current {
			l.rejected(kerr.TypedErrorForCode(resp.ErrorCode))
		}
		return
	}
	if !l.session.HandleResponse(&flight.request, resp.SessionID) {
		l.failed(fmt.Errorf("the leader responded with fetch session %d instead of %d", resp.SessionID,
			flight.request.SessionID))
		return
	}
	l.declined = flight.request.Full() && resp.SessionID == replication.NoSession
	l.lost = 0
	if l.lastError != "" {
		l.owner.Env.Logger.Info("fetching from the leader again", "leader", l.route.Leader, "lane", l.route.String())
		l.lastError = ""
	}
	bytes := 0
	for t := range resp.Topics {
		for p := range resp.Topics[t].Partitions {
			part := &resp.Topics[t].Partitions[p]
			l.take(flight, ident.TopicPartition{Topic: resp.Topics[t].TopicID, Index: part.Partition}, part)
			bytes += len(part.RecordBatches)
		}
	}
	l.confirmed.Store(int64(max(l.LastConfirmed(), sent)))
	l.owner.Metrics.received.Add(float64(bytes))
	for _, t := range l.throttles {
		t.Record(l.owner.Env.Clock.Now(), bytes)
	}
	l.linger = time.Now().Add(flushLinger)
	switch {
	case !current:
	case l.relayed():
		l.pipeline.lastBytes = bytes
	case flight.measured && !l.pipeline.observe(flight, resp, took, bytes):
		l.endSession()
	}
}

// endSession has the next request begin a new session, which also ends the requests that the leader holds.
func (l *fetchLoop) endSession() {
	l.session.Reset()
	l.pending = l.pending[:0]
}

// rejected handles a top-level error code.
func (l *fetchLoop) rejected(err *kerr.Error) {
	over := err == kerr.FetchSessionIDNotFound || err == kerr.InvalidFetchSessionEpoch ||
		err == kerr.FetchSessionTopicIDError
	l.lost++
	if over && l.lost == 1 { // the leader has restarted, or evicted the session
		l.endSession()
		return
	}
	l.failed(err)
}

// failed begins a new session after a pause.
func (l *fetchLoop) failed(err error) {
	l.endSession()
	l.pipeline.roundTrip = fetchstream.RoundTrip{} // the leader may return elsewhere, or as another release
	if err.Error() != l.lastError && !errors.Is(err, context.Canceled) {
		l.lastError = err.Error()
		l.owner.Env.Logger.Info("fetch from the leader failed; retrying",
			"leader", l.route.Leader, "lane", l.route.String(), "error", err)
	}
	backoff := l.owner.Env.Config.Timing.RetryBackoff
	l.pause = time.Now().Add(backoff + rand.N(backoff))
}

// take passes a partition's response to its replica, unless the fetch position has changed since the request.
func (l *fetchLoop) take(flight *fetchFlight, id ident.TopicPartition, part *kmsg.FetchResponseTopicPartition) {
	r, ok := l.owner.Lookup(id)
	if !ok {
		return
	}
	diverging := replication.NoEpochEnd
	if part.DivergingEpoch.Epoch != -1 || part.DivergingEpoch.EndOffset != -1 {
		diverging = replication.EpochEnd{
			Epoch: ident.Epoch(part.DivergingEpoch.Epoch), End: ident.Offset(part.DivergingEpoch.EndOffset),
		}
	}
	var requested replication.FetchPosition
	if flight.pipelined {
		rejected := part.ErrorCode != 0 || diverging != replication.NoEpochEnd
		requested, ok = l.streamPosition(r, part, rejected)
	} else {
		requested, ok = l.session.Position(&flight.request, r)
	}
	if !ok {
		return
	}
	if part.ErrorCode != 0 {
		r.Lease().leave(l)
		l.owner.failed(l, r, part.ErrorCode)
	} else {
		l.owner.succeeded(l, r)
	}
	r.HandleResponse(exec.FetchResponse{
		Asked: requested, Code: replication.Code(part.ErrorCode),
		HighWatermark: ident.Offset(part.HighWatermark), LeaderLogStart: ident.Offset(part.LogStartOffset),
		Diverging: diverging, Records: part.RecordBatches, LeaderLog: fetchstream.LeaderLog(&part.UnknownTags),
	})
}
