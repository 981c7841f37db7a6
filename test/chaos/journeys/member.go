package journeys

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// delivery is an acquired record. Its record is nil if its batch has a wrong checksum.
type delivery struct {
	offset int64
	count  int16
	record *kgo.Record
}

// member consumes 1 partition in a share group. It sends its own requests, because a polling consumer acknowledges
// records implicitly, and acquires others in the background.
type member struct {
	site   *site
	client *kgo.Client // its own, because a share session ends with its connection
	group  string
	jobs   *partition

	epoch int32
	// leaderEpoch is that of the share session, and sessionEpoch that of its next request.
	leaderEpoch, sessionEpoch int32
	acks                      []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch
}

const memberID = "journeyJourneyJourneyA" // a UUID in base64

// heartbeat reports whether the response has an assignment.
func (m *member) heartbeat(ctx context.Context) (assigned bool, _ error) {
	request := kmsg.NewPtrShareGroupHeartbeatRequest()
	request.GroupID, request.MemberID, request.MemberEpoch = m.group, memberID, m.epoch
	request.SubscribedTopicNames = []string{m.jobs.name}
	response, err := request.RequestWith(ctx, m.client)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		m.epoch = 0
		return false, fmt.Errorf("heartbeat: %w", err)
	}
	m.epoch = response.MemberEpoch
	return response.Assignment != nil && len(response.Assignment.TopicPartitions) > 0, nil
}

// acknowledge takes effect with the next fetch. Offsets must ascend.
func (m *member) acknowledge(offset int64, as kgo.AckStatus) {
	m.acks = append(m.acks, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
		FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{int8(as)},
	})
}

// fetch sends the acknowledgements, and acquires records. After an error or an election, it opens a new session.
func (m *member) fetch(ctx context.Context) (deliveries []delivery, _ error) {
	_, heartbeatErr := m.heartbeat(ctx)
	id, detail, err := m.site.locate(ctx, m.jobs)
	if err := cmp.Or(heartbeatErr, err); err != nil {
		return nil, err
	}
	if detail.LeaderEpoch != m.leaderEpoch {
		m.leaderEpoch, m.sessionEpoch, m.acks = detail.LeaderEpoch, 0, nil
	}
	request := kmsg.NewPtrShareFetchRequest()
	request.GroupID, request.MemberID, request.ShareSessionEpoch = &m.group, new(memberID), m.sessionEpoch
	request.MinBytes, request.MaxBytes, request.MaxWaitMillis, request.MaxRecords, request.BatchSize = 1, 4<<20, 200, 500, 500
	request.Topics = []kmsg.ShareFetchRequestTopic{{
		TopicID: id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{AcknowledgementBatches: m.acks}},
	}}
	m.sessionEpoch, m.acks = 0, nil
	response, err := m.client.Broker(int(detail.Leader)).Request(ctx, request)
	if err != nil {
		return nil, err
	}
	fetched := response.(*kmsg.ShareFetchResponse)
	if err := kerr.ErrorForCode(fetched.ErrorCode); err != nil {
		return nil, err
	}
	m.sessionEpoch = request.ShareSessionEpoch + 1
	for _, t := range fetched.Topics {
		for _, p := range t.Partitions {
			deliveries = append(deliveries, deliveriesOf(p)...)
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode), kerr.ErrorForCode(p.AcknowledgeErrorCode))
		}
	}
	return deliveries, err
}

func deliveriesOf(p kmsg.ShareFetchResponseTopicPartition) (deliveries []delivery) {
	// Decoding ends at a corrupt batch, as it does in Kafka's clients.
	decoded, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{},
		&kmsg.FetchResponseTopicPartition{RecordBatches: p.Records}, kgo.DefaultDecompressor(), nil)
	records := map[int64]*kgo.Record{}
	for _, r := range decoded.Records {
		records[r.Offset] = r
	}
	for _, acquired := range p.AcquiredRecords {
		for offset := acquired.FirstOffset; offset <= acquired.LastOffset; offset++ {
			deliveries = append(deliveries, delivery{offset, acquired.DeliveryCount, records[offset]})
		}
	}
	return deliveries
}
