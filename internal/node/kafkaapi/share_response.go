package kafkaapi

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/queues"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// shareResponse is the content of a ShareFetch or ShareAcknowledge response.
type shareResponse struct {
	partitions                 []sharePartition
	endpoints                  []endpoint
	recordBytes                int64
	throttleMillis, lockMillis int32
}

type sharePartition struct {
	queues.Result
	ackErr error
	// The current leader is set only with an error that refers to it (KIP-951).
	leader ident.NodeID
	epoch  ident.Epoch
}

// codeAndMessage converts an error that is nil or wraps a *kerr.Error.
func codeAndMessage(err error) (int16, *string) {
	if err == nil {
		return 0, nil
	}
	code, _ := errors.AsType[*kerr.Error](err)
	return cmp.Or(code, kerr.UnknownServerError).Code, new(fmt.Sprintf("%.1024s", err))
}

// add takes a partition's fetch result before the outcomes of its acknowledgements.
func (r *shareResponse) add(p sharePartition) {
	r.partitions = append(r.partitions, p)
	for _, s := range p.Batches {
		r.recordBytes += s.Size()
	}
}

// finish leaves one entry for each partition, and adds the leaders.
func (r *shareResponse) finish(image *metadata.Image, req *wire.Request) {
	slices.SortStableFunc(r.partitions, func(a, b sharePartition) int { return a.ID.Compare(b.ID) })
	merged, hinted := r.partitions[:0], map[ident.NodeID]bool{}
	for _, p := range r.partitions {
		if n := len(merged); n > 0 && merged[n-1].ID == p.ID {
			merged[n-1].ackErr = cmp.Or(merged[n-1].ackErr, p.ackErr)
		} else {
			merged = append(merged, p)
		}
	}
	for i := range merged {
		p := &merged[i]
		p.leader, p.epoch = ident.NoNode, ident.UnknownEpoch
		if p.Err == kerr.NotLeaderForPartition || errors.Is(p.ackErr, kerr.NotLeaderForPartition) {
			p.leader, p.epoch, _ = leaderOf(image, p.ID)
			hinted[p.leader] = true
		}
	}
	r.partitions, r.endpoints = merged, leaderEndpoints(image, req, hinted)
}

// topics splits the partitions by topic.
func (r *shareResponse) topics() (topics [][]sharePartition) {
	first := 0
	for i, p := range r.partitions {
		if i+1 == len(r.partitions) || r.partitions[i+1].ID.Topic != p.ID.Topic {
			topics, first = append(topics, r.partitions[first:i+1]), i+1
		}
	}
	return topics
}

func (r *shareResponse) acknowledgeResponse(resp *kmsg.ShareAcknowledgeResponse) {
	resp.AcquisitionLockTimeoutMillis = r.lockMillis
	for _, partitions := range r.topics() {
		topic := kmsg.ShareAcknowledgeResponseTopic{TopicID: partitions[0].ID.Topic}
		for _, p := range partitions {
			result := kmsg.ShareAcknowledgeResponseTopicPartition{Partition: p.ID.Index}
			result.ErrorCode, result.ErrorMessage = codeAndMessage(p.ackErr)
			result.CurrentLeader.LeaderID, result.CurrentLeader.LeaderEpoch = int32(p.leader), int32(p.epoch)
			topic.Partitions = append(topic.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	for _, e := range r.endpoints {
		resp.NodeEndpoints = append(resp.NodeEndpoints,
			kmsg.ShareAcknowledgeResponseNodeEndpoint{NodeID: int32(e.id), Host: e.host, Port: e.port, Rack: e.rack})
	}
}

// encodeFetch encodes a ShareFetch response of version 1 or 2 as kmsg would, but without copying the records.
func (r *shareResponse) encodeFetch() *wire.Response {
	const noTags = 0
	appendError := func(b []byte, err error) []byte {
		code, message := codeAndMessage(err)
		return kbin.AppendCompactNullableString(kbin.AppendInt16(b, code), message)
	}
	resp, topics := &wire.Response{Release: r.release}, r.topics()
	b := appendError(kbin.AppendInt32(make([]byte, 0, 128), r.throttleMillis), nil)
	b = kbin.AppendCompactArrayLen(kbin.AppendInt32(b, r.lockMillis), len(topics))
	for _, partitions := range topics {
		b = kbin.AppendCompactArrayLen(kbin.AppendUuid(b, partitions[0].ID.Topic), len(partitions))
		for _, p := range partitions {
			var fetchErr error
			if p.Err != nil {
				fetchErr = p.Err
			}
			b = appendError(appendError(kbin.AppendInt32(b, p.ID.Index), fetchErr), p.ackErr)
			b = append(kbin.AppendInt32(kbin.AppendInt32(b, int32(p.leader)), int32(p.epoch)), noTags)
			b = kbin.AppendUvarint(b, uint32((&wire.Response{Segments: p.Batches}).Size())+1)
			if len(p.Batches) > 0 {
				resp.Segments = append(append(resp.Segments, wire.Segment{Bytes: b}), p.Batches...)
				b = b[len(b):]
			}
			b = kbin.AppendCompactArrayLen(b, len(p.Locked))
			for _, locked := range p.Locked {
				b = kbin.AppendInt64(kbin.AppendInt64(b, int64(locked.First)), int64(locked.Last))
				b = append(kbin.AppendInt16(b, locked.Deliveries), noTags)
			}
			b = append(b, noTags)
		}
		b = append(b, noTags)
	}
	b = kbin.AppendCompactArrayLen(b, len(r.endpoints))
	for _, e := range r.endpoints {
		b = kbin.AppendInt32(kbin.AppendCompactString(kbin.AppendInt32(b, int32(e.id)), e.host), e.port)
		b = append(kbin.AppendCompactNullableString(b, e.rack), noTags)
	}
	resp.Segments = append(resp.Segments, wire.Segment{Bytes: append(b, noTags)})
	return resp
}

func (r *shareResponse) release() {
	for _, p := range r.partitions {
		if p.Release != nil {
			p.Release()
		}
	}
}
