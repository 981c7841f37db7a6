package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/test/chaos/oracle"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	jobsTopic, deadJobsTopic = "jobs", "dlq.jobs"
	jobsPartitions           = 2
	jobInterval              = 50 * time.Millisecond
	// jobsRetention outlasts every outage, and ends within the first quarter of a run of the default length.
	jobsRetention = "300000"
	// visitorLife is how long the second member stays before another replaces it.
	visitorLife = 15 * time.Second
)

// soakQueue consumes a topic in a share group with a dead-letter topic. Every record whose produce was acknowledged
// must be accepted or dead-lettered.
type soakQueue struct {
	*soak
	group  string
	ledger oracle.Jobs
}

func newSoakQueue(ctx context.Context, s *soak) (soakWorkload, error) {
	q := &soakQueue{soak: s, group: nextGroupID("queue", new(int))}
	s.background.movable = slices.Concat(s.background.movable,
		partitionsOf(jobsTopic, jobsPartitions), partitionsOf(deadJobsTopic, jobsPartitions))
	return q, s.Eventually(ctx, time.Minute, func(ctx context.Context) error {
		for _, topic := range []string{jobsTopic, deadJobsTopic} {
			_, err := kadm.NewClient(s.clients.admin).CreateTopic(ctx, jobsPartitions, 3, map[string]*string{
				topicconfig.RetentionMs: new(jobsRetention), topicconfig.SegmentMs: new("10000"),
				topicconfig.DeadLetterQueueEnable: new(fmt.Sprint(topic == deadJobsTopic)),
			}, topic)
			if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
				return err
			}
		}
		return errors.Join(workload.EnableQueues(ctx, s.clients.admin), workload.ConfigureGroup(ctx, s.clients.admin, q.group,
			"share.auto.offset.reset=earliest", "share.record.lock.duration.ms=15000",
			"errors.deadletterqueue.topic.name="+deadJobsTopic, "errors.deadletterqueue.copy.record.enable=true"))
	})
}

func (q *soakQueue) run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	member := []kgo.Opt{kgo.ShareGroup(q.group), kgo.ConsumeTopics(jobsTopic)}
	running.Go(func() { q.use(ctx, q.produce, kgo.DefaultProduceTopic(jobsTopic), kgo.UnknownTopicRetries(-1)) })
	running.Go(func() { q.use(ctx, q.readDeadLetters, kgo.ConsumeTopics(deadJobsTopic)) })
	running.Go(func() { q.use(ctx, q.work, member...) })
	for ctx.Err() == nil {
		visit, leave := context.WithTimeout(ctx, visitorLife)
		q.use(visit, q.work, append(member[:2:2], kgo.ShareMaxRecords(3), kgo.ShareMaxRecordsStrict())...)
		leave()
	}
}

// use repeats a step with one client until ctx ends.
func (q *soakQueue) use(ctx context.Context, step func(context.Context, *kgo.Client) error, options ...kgo.Opt) {
	common := append(q.clients.options(), kgo.FetchMaxWait(500*time.Millisecond))
	client, err := kgo.NewClient(append(common, options...)...)
	if err == nil {
		defer client.Close()
	}
	for err == nil && ctx.Err() == nil {
		err = step(ctx, client)
	}
	if err != nil {
		q.clients.record.complain("share group %s: %v", q.group, err)
		<-ctx.Done()
	}
}

func (q *soakQueue) produce(ctx context.Context, client *kgo.Client) error {
	if rest(ctx, jobInterval) && client.BufferedProduceRecords() < maxUnacked {
		n := q.ledger.Send()
		client.Produce(ctx, &kgo.Record{Key: fmt.Append(nil, n), Value: encode(n)}, func(_ *kgo.Record, err error) {
			q.ledger.Produced(n, err == nil, time.Now())
		})
	}
	// A record that is overdue now would be hidden by its retention later.
	return q.ledger.Overdue(time.Now().Add(-4 * time.Minute))
}

// work releases some records once and others until their delivery limit, and rejects some.
func (q *soakQueue) work(ctx context.Context, client *kgo.Client) (err error) {
	for r := range client.PollFetches(ctx).RecordsAll() {
		switch n := decode(r.Value); {
		case n%20 == 0:
			r.Ack(kgo.AckReject)
		case n%50 == 1, n%10 == 2 && r.DeliveryCount() == 1:
			r.Ack(kgo.AckRelease)
		default:
			r.Ack(kgo.AckAccept)
			err = errors.Join(err, q.ledger.Accepted(n))
		}
	}
	return err
}

func (q *soakQueue) readDeadLetters(ctx context.Context, client *kgo.Client) (err error) {
	for r := range client.PollFetches(ctx).RecordsAll() {
		err = errors.Join(err, q.ledger.DeadLettered(decode(r.Value)))
	}
	return err
}

// settle also requires that the group's stored start offsets pass the records that exist now.
func (q *soakQueue) settle(ctx context.Context) error {
	q.Say("every record of the queue must be accepted or dead-lettered")
	var ends kadm.ListedOffsets
	if err := q.Eventually(ctx, time.Minute, func(ctx context.Context) (err error) {
		ends, err = kadm.NewClient(q.clients.admin).ListEndOffsets(ctx, jobsTopic)
		return errors.Join(err, ends.Error())
	}); err != nil {
		return err
	}
	began := time.Now()
	return q.Eventually(ctx, 2*time.Minute, func(ctx context.Context) error {
		starts, err := workload.StartOffsets(ctx, q.clients.admin, q.group, jobsTopic)
		for index, end := range ends[jobsTopic] {
			if err == nil && starts[index] < end.Offset {
				err = fmt.Errorf("share group %s is at offset %d of %d in partition %d", q.group, starts[index], end.Offset, index)
			}
		}
		return errors.Join(err, q.ledger.Overdue(began), q.ledger.Exercised())
	})
}

func (q *soakQueue) String() string { return "queue: " + q.ledger.String() }
