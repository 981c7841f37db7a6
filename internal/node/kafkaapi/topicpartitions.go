package kafkaapi

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// maxDescribedPartitions bounds one answer to DescribeTopicPartitions (max.request.partition.size.limit).
const maxDescribedPartitions = 2000

// describeTopicPartitions answers DescribeTopicPartitions (75, KIP-966): topics in the order of their names, page by
// page, with eligible leader replicas and last known leaders. Without topics it is about all that the caller may see. The
// next page begins at NextCursor, which may be of a topic that is gone by then: those after it follow.
//
// Per topic: INVALID_REQUEST for a cursor below partition 0 or outside the named topics, TOPIC_AUTHORIZATION_FAILED,
// INVALID_TOPIC_EXCEPTION, UNKNOWN_TOPIC_OR_PARTITION.
func (h *metadataHandler) describeTopicPartitions(req *wire.Request) {
	body := req.Body.(*kmsg.DescribeTopicPartitionsRequest)
	if _, err := req.ReserveResponse(maxDescribedPartitions * describedEntryBytes); err != nil {
		req.Fail(err)
		return
	}
	image := h.image()
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	page := describedPage{req: req, image: image, resp: resp, room: int(min(max(body.ResponsePartitionLimit, 1), maxDescribedPartitions))}
	if !validCursor(body) {
		for _, t := range body.Topics {
			page.refuse(t.Topic, kerr.InvalidRequest)
		}
		req.Reply(resp)
		return
	}
	if c := body.Cursor; c != nil {
		page.from, page.first = c.Topic, c.Partition
	}
	if len(body.Topics) == 0 {
		for topic := range image.Topics() {
			if topic.Name >= page.from && maySeeTopic(req, topic.Name) && !page.add(topic) {
				break
			}
		}
		restrictTopicPartitions(image, req, resp)
		req.Reply(resp)
		return
	}
	names := make([]string, 0, len(body.Topics))
	for _, t := range body.Topics {
		names = append(names, t.Topic)
	}
	slices.SortFunc(names, cmp.Compare[string])
	for _, name := range slices.Compact(names) {
		if name < page.from {
			continue
		}
		topic, code := authorizedTopic(req, wire.OpDescribe, image, false, name, [16]byte{})
		if code == kerr.UnknownTopicOrPartition && topicname.Check(name) != nil {
			code = kerr.InvalidTopicException
		}
		if code != nil {
			page.refuse(name, code)
		} else if !page.add(topic) {
			break
		}
	}
	restrictTopicPartitions(image, req, resp)
	req.Reply(resp)
}

func validCursor(body *kmsg.DescribeTopicPartitionsRequest) bool {
	c := body.Cursor
	return c == nil || c.Partition >= 0 &&
		(len(body.Topics) == 0 || slices.ContainsFunc(body.Topics, func(t kmsg.DescribeTopicPartitionsRequestTopic) bool { return t.Topic == c.Topic }))
}

// A describedPage is one answer that fills.
type describedPage struct {
	req   *wire.Request
	image *metadata.Image
	resp  *kmsg.DescribeTopicPartitionsResponse
	from  string // the first topic
	first int32  // and its first partition
	room  int    // for so many partitions more
}

func (p *describedPage) refuse(name string, code *kerr.Error) {
	t := kmsg.NewDescribeTopicPartitionsResponseTopic()
	t.Topic, t.ErrorCode = &name, code.Code
	if code == kerr.UnknownTopicOrPartition || code == kerr.InvalidTopicException {
		t.AuthorizedOperations = topicOperations(p.req, name)
	}
	p.resp.Topics = append(p.resp.Topics, t)
}

// add describes a topic, or says false where the page is full.
func (p *describedPage) add(topic *metadata.Topic) bool {
	next := func(index int32) bool {
		p.resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: topic.Name, Partition: index}
		return false
	}
	if p.room == 0 {
		return next(0)
	}
	t := kmsg.NewDescribeTopicPartitionsResponseTopic()
	t.Topic, t.TopicID = &topic.Name, topic.ID
	t.IsInternal, t.AuthorizedOperations = topicname.IsInternal(topic.Name), topicOperations(p.req, topic.Name)
	full := int32(-1)
	for index, partition := range topic.Partitions() {
		if topic.Name == p.from && index < p.first {
			continue
		}
		if p.room == 0 {
			full = index
			break
		}
		p.room--
		t.Partitions = append(t.Partitions, p.describe(index, partition))
	}
	p.resp.Topics = append(p.resp.Topics, t)
	return full < 0 || next(full)
}

func (p *describedPage) describe(index int32, state *metadata.Partition) kmsg.DescribeTopicPartitionsResponseTopicPartition {
	part := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
	part.Partition, part.LeaderID, part.LeaderEpoch = index, int32(state.Leader), int32(state.LeaderEpoch)
	part.Replicas, part.ISR = ident.Int32s(state.Replicas), ident.Int32s(state.ISR)
	part.EligibleLeaderReplicas, part.LastKnownELR = ident.Int32s(state.ELR), ident.Int32s(state.LastKnownELR)
	part.OfflineReplicas = offlineReplicas(p.image, state)
	if state.Leader == ident.NoNode {
		part.ErrorCode = kerr.LeaderNotAvailable.Code
	}
	return part
}

// offlineReplicas are those on brokers that are fenced or not registered.
func offlineReplicas(image *metadata.Image, state *metadata.Partition) []int32 {
	var offline []int32
	for _, id := range state.Replicas {
		if registered, ok := image.Broker(id); !ok || registered.Fenced {
			offline = append(offline, int32(id))
		}
	}
	return offline
}
