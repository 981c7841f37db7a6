package kafkaapi

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// offsetHandler looks up offsets in the logs that this broker leads: ListOffsets and OffsetForLeaderEpoch.
type offsetHandler struct {
	replicas  Replicas
	confirmer *leaderConfirmer
	clock     loop.Clock
	tenancy   tenancy
}

// timestampSince has the first version of ListOffsets that supports each special timestamp.
var timestampSince = map[int64]int16{
	replicas.TimestampLatest: 1, replicas.TimestampEarliest: 1, replicas.TimestampMax: 7, replicas.TimestampEarliestLocal: 8, replicas.TimestampLatestTiered: 9,
	replicas.TimestampEarliestPendingUpload: 11,
}

// maxRemoteLookup limits the time that a request spends in the bucket. It is below the clients' default request timeout, so they
// get the partitions that are done and retry the others.
const maxRemoteLookup = 15 * time.Second

// listOffsets returns a partition's start offset, its end offset, or the first offset at or after a timestamp.
func (h *offsetHandler) listOffsets(req *wire.Request) {
	body := req.Body.(*kmsg.ListOffsetsRequest)
	image, wait := h.replicas.Image(), newLeaderWait(h.replicas, h.clock, maxLeaderWait)
	resp := kmsg.NewPtrListOffsetsResponse()
	job := h.tenancy.decompressionJob(h.replicas, req)
	timeout := maxRemoteLookup
	if body.Version >= 10 && body.TimeoutMillis > 0 {
		timeout = min(timeout, time.Duration(body.TimeoutMillis)*time.Millisecond)
	}
	ctx, cancel := context.WithTimeout(req.Context(), timeout)
	defer cancel()
	var ages ageLookups
	mentions := map[log.TopicIndex]int{}
	for _, t := range body.Topics {
		for _, p := range t.Partitions {
			mentions[log.TopicIndex{Topic: t.Topic, Index: p.Partition}]++
		}
	}
	for t := range body.Topics {
		asked := &body.Topics[t]
		topic := kmsg.NewListOffsetsResponseTopic()
		topic.Topic = asked.Topic
		found, code := authorizedTopic(req, wire.OpDescribe, image, false, asked.Topic, [16]byte{})
		for _, p := range asked.Partitions {
			part := kmsg.NewListOffsetsResponseTopicPartition()
			part.Partition, part.Offset, part.Timestamp, part.LeaderEpoch = p.Partition, -1, -1, -1
			key := log.TopicIndex{Topic: asked.Topic, Index: p.Partition}
			since, special := timestampSince[p.Timestamp]
			switch {
			case mentions[key] == 0: // a duplicate gets one entry
				continue
			case code == kerr.TopicAuthorizationFailed:
				part.ErrorCode = code.Code
			case mentions[key] > 1, !validIsolation(body.IsolationLevel):
				part.ErrorCode = kerr.InvalidRequest.Code
			case p.Timestamp < 0 && (!special || body.Version < since):
				part.ErrorCode = kerr.UnsupportedVersion.Code
			case code != nil:
				part.ErrorCode = code.Code
			default:
				if r, code := wait.hosted(req.Context(), found, p.Partition); code != nil {
					part.ErrorCode = code.Code
				} else if part.ErrorCode = listOffset(ctx, r, p, isolationOf(body), job, &part); part.ErrorCode == 0 {
					ages.add(r, &p, len(resp.Topics), len(topic.Partitions))
				}
			}
			mentions[key] = 0
			topic.Partitions = append(topic.Partitions, part)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	ages.respond(ctx, job, resp)
	req.Reply(resp)
}

func isolationOf(body *kmsg.ListOffsetsRequest) replicas.Isolation {
	switch {
	case body.ReplicaID >= 0:
		return replicas.ReadAll
	case body.IsolationLevel == readCommitted:
		return replicas.ReadCommitted
	}
	return replicas.ReadUncommitted
}

func listOffset(ctx context.Context, r *replicas.Replica, asked kmsg.ListOffsetsRequestTopicPartition, isolation replicas.Isolation, job *compression.Job, part *kmsg.ListOffsetsResponseTopicPartition) int16 {
	found, code := r.ListOffset(ctx, ident.Epoch(asked.CurrentLeaderEpoch), asked.Timestamp, isolation, job)
	if code != nil {
		return code.Code
	}
	part.Offset, part.Timestamp, part.LeaderEpoch = int64(found.Offset), found.Timestamp, int32(found.LeaderEpoch)
	if floor, requested := nodeapi.TailRequested(&asked); requested && asked.Timestamp == replicas.TimestampLatest && isolation == replicas.ReadUncommitted {
		tail, open := r.Tail(ident.Offset(floor))
		if !open {
			return kerr.NotLeaderForPartition.Code
		}
		nodeapi.SetTail(part, tail)
	}
	return 0
}

// offsetForLeaderEpoch returns the end offset of an epoch in this leader's log (KIP-320).
func (h *offsetHandler) offsetForLeaderEpoch(req *wire.Request) {
	body := req.Body.(*kmsg.OffsetForLeaderEpochRequest)
	image, wait := h.replicas.Image(), newLeaderWait(h.replicas, h.clock, maxLeaderWait)
	resp := kmsg.NewPtrOffsetForLeaderEpochResponse()
	replica := req.Holds(wire.OpClusterAction, wire.ClusterResource)
	confirmed := sync.OnceValue(func() leadership { return h.confirmer.confirm(req.Context()) })
	for _, askedTopic := range body.Topics {
		topic := kmsg.NewOffsetForLeaderEpochResponseTopic()
		topic.Topic = askedTopic.Topic
		found, code := resolveTopic(image, false, askedTopic.Topic, [16]byte{})
		if !replica && !mayUseTopic(req, wire.OpDescribe, askedTopic.Topic) {
			code = kerr.TopicAuthorizationFailed
		}
		for _, asked := range askedTopic.Partitions {
			part := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			part.Partition, part.EndOffset, part.LeaderEpoch = asked.Partition, -1, -1
			if code != nil {
				part.ErrorCode = code.Code
			} else if r, code := wait.hosted(req.Context(), found, asked.Partition); code != nil {
				part.ErrorCode = code.Code
			} else {
				epochEnd(r, asked, &part)
				// Consumers reset their position if its epoch is unknown, but it may be that of this leader's successor.
				if body.ReplicaID < 0 && part.ErrorCode == 0 && part.EndOffset < 0 {
					leads := confirmed()
					epochEnd(r, asked, &part)
					if !leads(ident.TopicPartition{Topic: found.ID, Index: asked.Partition}) {
						part.ErrorCode = kerr.NotLeaderForPartition.Code
					}
				}
			}
			topic.Partitions = append(topic.Partitions, part)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	req.Reply(resp)
}

func epochEnd(r *replicas.Replica, asked kmsg.OffsetForLeaderEpochRequestTopicPartition, part *kmsg.OffsetForLeaderEpochResponseTopicPartition) {
	end, failure := r.EpochEnd(ident.Epoch(asked.CurrentLeaderEpoch), ident.Epoch(asked.LeaderEpoch))
	part.ErrorCode = int16(failure)
	if failure == 0 {
		part.LeaderEpoch, part.EndOffset = int32(end.Epoch), int64(end.End)
	}
}
