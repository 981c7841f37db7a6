package journeys

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/chaos/oracle"
)

// read consumes a partition as read_committed, and skips the reported ranges that it cannot fetch. It sends its own
// fetches, because a polling consumer cannot tell when it has passed an aborted or compacted tail.
func (s *site) read(ctx context.Context, p *partition, reported []oracle.Range) (view oracle.View, _ error) {
	id, detail, err := s.locate(ctx, p)
	if err != nil {
		return view, err
	}
	at, startErr := p.offset(ctx, s.admin.ListStartOffsets)
	end, endErr := p.offset(ctx, s.admin.ListCommittedOffsets)
	if err := cmp.Or(startErr, endErr); err != nil {
		return view, err
	}
	view = oracle.View{End: end, LeaderEpoch: detail.LeaderEpoch, Groups: map[string]int64{}}
	for at < end {
		records, next, err := s.fetch(ctx, id, detail, at)
		if err != nil {
			missing, ok := oracle.Find(reported, at)
			if !ok {
				return view, fmt.Errorf("offset %d is unreadable, and no condition names it: %w", at, err)
			}
			next = missing.Last + 1
		}
		for _, r := range records {
			view.Records = append(view.Records, modelRecord(r))
		}
		at = next
	}
	for _, group := range []string{idleGroup, activeGroup} {
		offsets, err := s.admin.FetchOffsets(ctx, group)
		if err := cmp.Or(err, offsets.Error()); err != nil {
			return view, err
		}
		if o, ok := offsets.Lookup(p.name, p.index); ok {
			view.Groups[group] = o.At
		}
	}
	return view, nil
}

func modelRecord(r *kgo.Record) oracle.Record {
	return oracle.Record{Offset: r.Offset, Key: string(r.Key), Value: string(r.Value)}
}

func (s *site) locate(ctx context.Context, p *partition) (kadm.TopicID, kadm.PartitionDetail, error) {
	topics, err := s.admin.ListTopics(ctx, p.name)
	detail, ok := topics[p.name].Partitions[p.index]
	return topics[p.name].ID, detail, cmp.Or(err, detail.Err, expect(ok, "the partition does not exist"))
}

func (s *site) fetch(
	ctx context.Context, id kadm.TopicID, p kadm.PartitionDetail, at int64,
) (_ []*kgo.Record, next int64, _ error) {
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition, wanted.CurrentLeaderEpoch = p.Partition, p.LeaderEpoch
	wanted.FetchOffset, wanted.PartitionMaxBytes = at, 1<<20
	request := kmsg.NewPtrFetchRequest()
	request.IsolationLevel, request.MinBytes, request.MaxWaitMillis = 1, 1, 2000
	request.Topics = []kmsg.FetchRequestTopic{
		{Topic: p.Topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{wanted}},
	}
	response, err := request.RequestWith(ctx, s.kafka.Broker(int(p.Leader)))
	if err != nil {
		return nil, at, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return nil, at, fmt.Errorf("the response lacks the partition: %w", kerr.ErrorForCode(response.ErrorCode))
	}
	options := kgo.ProcessFetchPartitionOpts{Offset: at, IsolationLevel: kgo.ReadCommitted()}
	got, next := kgo.ProcessFetchPartition(options, &response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	return got.Records, next, got.Err
}

// offsetLister is one of kadm's ListOffsets methods.
type offsetLister func(context.Context, ...string) (kadm.ListedOffsets, error)

func (p *partition) offset(ctx context.Context, list offsetLister) (int64, error) {
	offsets, err := list(ctx, p.name)
	o, ok := offsets.Lookup(p.name, p.index)
	return o.Offset, cmp.Or(err, o.Err, expect(ok, "%s has no offsets", p))
}
