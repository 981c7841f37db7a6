package kafkaapi

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/txn"
)

// markerHandler serves WriteTxnMarkers, which ends a transaction in the partitions that this broker leads.
type markerHandler struct {
	replicas Replicas
	// groups writes the markers of __consumer_offsets.
	groups Groups
	clock  loop.Clock
}

// markersOp is one WriteTxnMarkers request, from a coordinator or from an administrator who aborts a hanging transaction.
type markersOp struct {
	handler *markerHandler
	req     *wire.Request
	// codes points into the response, in the order of the request's partitions.
	codes []*int16
	done  func()
	// notAfter precedes the time at which a coordinator retries. In the old protocol, a marker that is appended after its
	// repetition could end the producer's next transaction.
	notAfter ident.Instant
}

func (h *markerHandler) writeTxnMarkers(req *wire.Request) {
	body := req.Body.(*kmsg.WriteTxnMarkersRequest)
	resp, codes := markersResponse(body, 0)
	loop.Run(&markersOp{
		handler: h, req: req, codes: codes, done: countdown(len(codes)+1, func() { req.Reply(resp) }), notAfter: h.clock.Now().Add(journal.CommitTimeout - time.Since(req.Received)),
	})
}

// Run appends the markers. It implements loop.Task, so that followers receive them all in one response.
func (op *markersOp) Run(in *loop.Inline) {
	defer op.done()
	opts := replicas.AppendOptions{Acks: -1, Timeout: journal.CommitTimeout, Inline: in, NotAfter: op.notAfter}
	slot := 0
	for _, m := range op.req.Body.(*kmsg.WriteTxnMarkersRequest).Markers {
		marker := batch.Marker{
			ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, CoordinatorEpoch: m.CoordinatorEpoch, Commit: m.Committed,
			RaisesEpoch: txn.Version(m.TransactionVersion) >= txn.TV2,
		}
		for _, t := range m.Topics {
			for _, index := range t.Partitions {
				if code := op.write(&opts, marker, t.Topic, index, slot); code != nil {
					op.finish(slot, code.Code)
				}
				slot++
			}
		}
	}
}

// write returns an error if it did not start the append.
func (op *markersOp) write(opts *replicas.AppendOptions, m batch.Marker, name string, index int32, slot int) *kerr.Error {
	image := op.handler.replicas.Image()
	topic, exists := image.Topic(name)
	switch {
	case m.ProducerID < 0 || m.ProducerEpoch < 0:
		return kerr.InvalidRequest
	case coordinatortopic.Of(name).Markers == coordinatortopic.MarkersRejected:
		return kerr.InvalidTopicException
	case !exists, !coordinatortopic.TransactionsEnabled(image): // Retriable, because a coordinator's metadata can be newer.
		return kerr.UnknownTopicOrPartition
	}
	r, code := op.handler.replicas.Hosted(topic, index)
	switch {
	case code != nil:
		return code
	case coordinatortopic.Of(name).Markers == coordinatortopic.MarkersToLog:
		r.AppendMarker(op.req.Context(), opts, m, op, slot)
		return nil
	}
	finish := func(_ *struct{}, code *kerr.Error) {
		if code == kerr.NotCoordinator || code == kerr.CoordinatorLoadInProgress || code == kerr.CoordinatorNotAvailable {
			code = kerr.NotLeaderForPartition // Kafka's coordinators stop at errors that they do not expect from a partition
		}
		op.finish(slot, transactionCode(op.req, code))
	}
	late := false
	if code := op.handler.groups.DoPartition(index, func(s *group.Shard, now group.Time) {
		if late = now.Monotonic > op.notAfter; !late {
			s.EndTransaction(now, m, finish)
		}
	}); code != nil {
		finish(nil, code)
	} else if late {
		return kerr.RequestTimedOut
	}
	return nil
}

// Appended implements replicas.AppendWaiter.
func (op *markersOp) Appended(slot int, result exec.Produced, _ *loop.Inline) {
	op.finish(slot, int16(result.Code))
}

func (op *markersOp) finish(slot int, code int16) {
	*op.codes[slot] = code
	op.done()
}

// markersResponse returns a response with one code for every partition, and pointers to those.
func markersResponse(body *kmsg.WriteTxnMarkersRequest, code int16) (resp *kmsg.WriteTxnMarkersResponse, codes []*int16) {
	resp = kmsg.NewPtrWriteTxnMarkersResponse()
	for _, m := range body.Markers {
		marker := kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID}
		for _, t := range m.Topics {
			partitions := make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(t.Partitions))
			for i, index := range t.Partitions {
				partitions[i].Partition, partitions[i].ErrorCode = index, code
				codes = append(codes, &partitions[i].ErrorCode)
			}
			marker.Topics = append(marker.Topics, kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic, Partitions: partitions})
		}
		resp.Markers = append(resp.Markers, marker)
	}
	return resp, codes
}
