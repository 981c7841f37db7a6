package kafkaapi

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/queues"
	"github.com/highwater-io/highwater/internal/node/quota"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

// shareFetchHandler is the partition leader's side of share groups (KIP-932). It applies a ShareFetch or ShareAcknowledge
// request to its session before it returns, and waits in a separate goroutine.
type shareFetchHandler struct {
	image   func() *metadata.Image
	queues  *queues.Service
	quotas  *quota.Limiter
	metrics *Metrics
	zones   *zoneDirectory
}

// recordLimitMode is the ShareAcquireMode in which MaxRecords is strict (KIP-1206).
const recordLimitMode = 1

// shortWait bounds the wait of a request whose memory no session covers.
const shortWait = 500 * time.Millisecond

// acknowledgements are those of one partition.
type acknowledgements struct {
	id     ident.TopicPartition
	ranges []share.Ack
	// receipt is set once they are applied.
	receipt queues.Receipt
}

type acknowledgementBatch = kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch

func parseAcknowledgements[B acknowledgementBatch | kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch](
	topic ident.UUID, index int32, batches []B,
) acknowledgements {
	a := acknowledgements{id: ident.TopicPartition{Topic: topic, Index: index}}
	for _, batch := range batches {
		b := acknowledgementBatch(batch)
		a.ranges = append(a.ranges, share.Ack{
			First: ident.Offset(b.FirstOffset), Last: ident.Offset(b.LastOffset), Types: b.AcknowledgeTypes,
		})
	}
	return a
}

// shareMember authorizes a ShareFetch or ShareAcknowledge request.
func (h *shareFetchHandler) shareMember(req *wire.Request, groupID, memberID *string) (queues.Member, error) {
	if groupID != nil && !req.Authorize(wire.OpRead, groupResource(*groupID)) {
		return queues.Member{}, kerr.GroupAuthorizationFailed
	}
	if !share.Enabled(h.image()) {
		return queues.Member{}, errSharesDisabled
	}
	for _, id := range []*string{groupID, memberID} {
		if id == nil || *id == "" || len(*id) > group.MaxIDBytes {
			return queues.Member{}, fmt.Errorf("%w: GroupId and MemberId must have 1 to %d bytes", kerr.InvalidRequest, group.MaxIDBytes)
		}
	}
	return queues.Member{Group: *groupID, ID: *memberID}, nil
}

func (h *shareFetchHandler) authorizeShareTopic(req *wire.Request, id ident.UUID) *kerr.Error {
	_, code := authorizedTopic(req, wire.OpRead, h.image(), true, "", id)
	return code
}

func (h *shareFetchHandler) acknowledge(req *wire.Request, r queues.Request, acks []acknowledgements, mayRenew bool) {
	for i, a := range acks {
		if code := h.authorizeShareTopic(req, a.id.Topic); code != nil {
			acks[i].receipt = queues.Rejected(code)
		} else {
			acks[i].receipt = r.Acknowledge(a.id, a.ranges, mayRenew)
		}
		acks[i].ranges = nil
	}
}

func (h *shareFetchHandler) shareAcknowledge(req *wire.Request) {
	body := req.Body.(*kmsg.ShareAcknowledgeRequest)
	member, err := h.shareMember(req, body.GroupID, body.MemberID)
	var r queues.Request
	if err == nil {
		r, err = h.queues.Resume(member, body.ShareSessionEpoch)
	}
	resp := kmsg.NewPtrShareAcknowledgeResponse()
	if resp.ErrorCode, resp.ErrorMessage = codeAndMessage(err); err != nil {
		req.Reply(resp)
		return
	}
	var acks []acknowledgements
	for _, t := range body.Topics {
		for _, p := range t.Partitions {
			acks = append(acks, parseAcknowledgements(t.TopicID, p.Partition, p.AcknowledgementBatches))
		}
	}
	h.acknowledge(req, r, acks, body.IsRenewAck)
	if body.ShareSessionEpoch == queues.CloseEpoch {
		r.Close()
	}
	go func() {
		h.shareResponse(req, member, acks, nil).acknowledgeResponse(resp)
		req.Reply(resp)
	}()
}

func (h *shareFetchHandler) shareFetch(req *wire.Request) {
	body := req.Body.(*kmsg.ShareFetchRequest)
	member, err := h.shareMember(req, body.GroupID, body.MemberID)
	added, forgotten, acks := parseShareFetch(body)
	var r queues.Request
	switch {
	case err != nil:
	case body.ShareSessionEpoch == queues.OpenEpoch && len(acks) > 0:
		err = fmt.Errorf("%w: the request that opens a session cannot acknowledge records", kerr.InvalidRequest)
	case body.IsRenewAck && (body.MaxWaitMillis != 0 || body.MinBytes != 0 || body.MaxBytes != 0 || body.MaxRecords != 0):
		err = fmt.Errorf("%w: with IsRenewAck, MaxWaitMs, MinBytes, MaxBytes and MaxRecords must be 0", kerr.InvalidRequest)
	case body.ShareSessionEpoch == queues.OpenEpoch:
		r, err = h.queues.Open(req.Context(), member, req.Principal.String())
	default:
		r, err = h.queues.Resume(member, body.ShareSessionEpoch)
	}
	limits := queues.Limits{
		MaxWait: time.Duration(body.MaxWaitMillis) * time.Millisecond, MinBytes: int(body.MinBytes),
		MaxBytes: min(max(int(body.MaxBytes), 0), fetchMaxBytes), MaxRecords: int(body.MaxRecords),
		Strict: body.ShareAcquireMode == recordLimitMode, Acknowledges: len(acks) > 0,
		Authorize: func(topic ident.UUID) *kerr.Error { return h.authorizeShareTopic(req, topic) },
		Measure:   deferredMeter(h.quotas, req),
	}
	if err == nil {
		h.acknowledge(req, r, acks, body.IsRenewAck)
		if body.ShareSessionEpoch == queues.CloseEpoch {
			r.Close()
		} else {
			err = r.Update(added, forgotten)
		}
	}
	if err != nil {
		rejectShareFetch(req, err, limits.MaxWait)
		return
	}
	if len(acks) <= len(added) && len(forgotten) == 0 {
		req.ReleaseMemory() // the session has paid for the partitions
	} else {
		limits.MaxWait = min(limits.MaxWait, shortWait)
	}
	byteRate, limited := lookupQuota(h.quotas, req, quota.Fetch)
	if limited {
		// A throttle also delays acknowledgements, so it must not outlast the locks. The client waits for its next
		// records instead, in short steps.
		limits.MaxBytes = byteRate.CapBytes(limits.MaxBytes)
		if debt := h.quotas.Debt(byteRate); debt > 0 {
			limits.MaxRecords = 0
			req.ThrottleMillis = max(req.ThrottleMillis, throttle(req, debt))
		}
	}
	go func() {
		resp := h.shareResponse(req, member, acks, r.Fetch(limits))
		if limited && resp.recordBytes > 0 {
			h.quotas.Borrow(byteRate, resp.recordBytes)
		}
		h.metrics.consumerSent.Add(float64(resp.recordBytes))
		resp.throttleMillis = req.ThrottleMillis
		req.ReplyRaw(resp.encodeFetch())
	}()
}

// parseShareFetch returns sorted partitions without duplicates in added.
func parseShareFetch(body *kmsg.ShareFetchRequest) (added, forgotten []ident.TopicPartition, acks []acknowledgements) {
	for _, t := range body.Topics {
		for _, p := range t.Partitions {
			a := parseAcknowledgements(t.TopicID, p.Partition, p.AcknowledgementBatches)
			if added = append(added, a.id); len(a.ranges) > 0 {
				acks = append(acks, a)
			}
		}
	}
	for _, t := range body.ForgottenTopicsData {
		for _, index := range t.Partitions {
			forgotten = append(forgotten, ident.TopicPartition{Topic: t.TopicID, Index: index})
		}
	}
	slices.SortFunc(added, ident.TopicPartition.Compare)
	return slices.Compact(added), forgotten, acks
}

// rejectShareFetch delays SHARE_SESSION_LIMIT_REACHED, because clients retry without a pause.
func rejectShareFetch(req *wire.Request, err error, maxWait time.Duration) {
	resp := kmsg.NewPtrShareFetchResponse()
	if resp.ErrorCode, resp.ErrorMessage = codeAndMessage(err); resp.ErrorCode != kerr.ShareSessionLimitReached.Code {
		req.Reply(resp)
		return
	}
	req.ReleaseMemory()
	time.AfterFunc(min(maxWait, shortWait), func() { req.Reply(resp) })
}

// shareResponse waits until the acknowledgements are stored, and combines their outcomes with the results of a fetch.
func (h *shareFetchHandler) shareResponse(
	req *wire.Request, member queues.Member, acks []acknowledgements, results []queues.Result,
) *shareResponse {
	resp, deadline := &shareResponse{}, req.Received.Add(journal.CommitTimeout)
	for _, result := range results {
		resp.add(sharePartition{Result: result})
	}
	for _, a := range acks {
		resp.add(sharePartition{Result: queues.Result{ID: a.id}, ackErr: a.receipt.Wait(deadline)})
	}
	image := h.image()
	resp.finish(image, req)
	for i := range resp.partitions {
		p, name := &resp.partitions[i], ""
		if topic, ok := image.TopicByID(p.ID.Topic); ok && req.Permits(wire.OpRead, topicResource(topic.Name)) {
			name = topic.Name
		}
		h.zones.countShared(req, p.usage(name))
	}
	resp.lockMillis = int32(brokerconfig.ShareLockDuration(image, member.Group).Milliseconds())
	return resp
}

// initializeShareGroupState receives a share.Suspension from a leader, or a share.Reminder from a coordinator, which
// repeats it and needs no results.
func (h *shareFetchHandler) initializeShareGroupState(req *wire.Request) {
	body := req.Body.(*kmsg.InitializeShareGroupStateRequest)
	if suspension, ok := share.ParseSuspension(body); ok {
		req.Reply(h.queues.Suspend(suspension).Response())
		return
	}
	h.queues.Remind(share.ParseReminder(body))
	req.Reply(kmsg.NewPtrInitializeShareGroupStateResponse())
}
