package kafkaapi

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/relaying"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
)

// relayedFetch is the state of a follower's request that is answered in a round of the relay; see package relay.
//
// Such a request is evaluated on arrival, so that its acknowledgements count immediately, but without reading records. Appends
// do not wake it. Each round evaluates it again, until it has something to respond.
type relayedFetch struct {
	// inRounds is set for such a request, and never changes.
	inRounds bool
	// round is that of the running evaluation, or nil.
	round *relaying.Round

	// Guarded by the reader's mutex.
	awaiting bool            // the next round will wake it
	begun    *relaying.Round // waits for the next evaluation
}

// relays reports whether a follower's request is answered in a round. The first one of a session never is.
func (h *fetchHandler) relays(body *kmsg.FetchRequest, window int) bool {
	return h.relay != nil && window > 1 && body.SessionEpoch > 0 && fetchstream.Relayed(&body.UnknownTags) && h.relay.Uploads()
}

// joinRound begins an evaluation, and returns its round or nil. The caller leaves that round.
func (op *fetchOp) joinRound() *relaying.Round {
	if !op.relay.inRounds {
		return nil
	}
	op.reader.mu.Lock()
	defer op.reader.mu.Unlock()
	op.relay.round, op.relay.begun = op.relay.begun, nil
	return op.relay.round
}

// betweenRounds reports whether the running evaluation must neither read records nor respond.
func (op *fetchOp) betweenRounds() bool { return op.relay.inRounds && op.relay.round == nil }

// awaitRound has the next round wake a fetch that has not responded. The reader's mutex is held.
func (op *fetchOp) awaitRound() {
	if !op.relay.inRounds || op.relay.awaiting || op.relay.begun != nil {
		return
	}
	op.relay.awaiting = true
	op.reader.handler.relay.AwaitRound(func(round *relaying.Round) {
		op.reader.mu.Lock()
		defer op.reader.mu.Unlock()
		op.relay.awaiting, op.relay.begun = false, round
		op.wakeLocked(nil)
	})
}

// passToRound leaves a response to the round, unless it must be sent directly. The response then outlives the
// fetch's scratch.
func (op *fetchOp) passToRound(resp wire.FetchResult, bytes int) (passed bool) {
	r, req, leavesRecords := op.reader, op.req, op.leavesRecords()
	if leavesRecords {
		r.handler.relay.StartRoundEarly()
	}
	r.mu.Lock()
	keepsUp := r.backlog.Responded(r.handler.clock.Now(), leavesRecords)
	r.mu.Unlock()
	if bytes == 0 || !keepsUp {
		return false
	}
	for i := range resp.Topics {
		resp.Topics[i].Partitions = slices.Clone(resp.Topics[i].Partitions)
	}
	listed := make([]*partitionFetchResult, len(op.listed))
	for i, l := range op.listed {
		listed[i] = &partitionFetchResult{topic: l.topic, bytes: l.bytes}
	}
	op.relay.round.Add(relaying.Response{Result: &resp, Bytes: bytes, Send: func(relayed bool) {
		r.handler.zones.countReplicated(r.replica, listed, bytes, relayed)
		req.ReplyRaw(wire.EncodeFetch(req.Version, &resp))
	}})
	return true
}
