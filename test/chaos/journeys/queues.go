package journeys

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"syscall"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/workload"
)

const (
	deliveryLimit = 2
	// recordLocks is how far a queue gets beyond a record that it cannot finish.
	recordLocks = 100
	// largestValue fills a batch of the default max.message.bytes, so that no dead letter has room for a copy.
	largestValue = 1<<20 - 96
)

// queue is a share group with its own topic and dead-letter topic. It lasts for 1 step.
type queue struct {
	*member
	letters *partition
	// poison has the offsets that the application cannot process, and how it acknowledges them. It accepts all others.
	poison   map[int64]kgo.AckStatus
	received map[int64]bool
}

// newQueue lets broker 1 lead the topic and broker 0 coordinate the group, so that a restart affects only the leader.
func (j *journey) newQueue() *queue {
	s := j.primary
	j.await("queues", func(context.Context) error {
		j.refresh(s.set)
		return expect(s.set.Status.Queues != nil && s.set.Status.Queues.Enabled, "they are not enabled")
	})
	jobs := j.addTopic(topic{name: j.unique(scratchPrefix)}, configs{"segment.ms": "86400000"})
	letters := &partition{topic: &topic{name: "dlq." + jobs.name}}
	s.createTopic(letters.name, configs{"errors.deadletterqueue.group.enable": "true"})
	s.assign([]*partition{jobs}, 1, 0)

	m := &member{site: s, client: s.newClient(), jobs: jobs}
	j.await("a group on broker 0", func(ctx context.Context) error {
		var names []string
		for i := range 20 {
			names = append(names, fmt.Sprint(jobs.name, "-workers", i))
		}
		found := s.admin.FindGroupCoordinators(ctx, names...)
		for _, c := range found.Sorted() {
			if c.Err == nil && c.NodeID == 0 {
				m.group = c.Name
				return nil
			}
		}
		_, err := s.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil) // After a restart, broker 1 may lead everything.
		return cmp.Or(found.Error(), err, fmt.Errorf("broker 0 coordinates none of %d groups", len(names)))
	})
	j.await("the configs of "+m.group, func(ctx context.Context) error {
		return workload.ConfigureGroup(ctx, m.client, m.group, "share.auto.offset.reset=earliest",
			fmt.Sprint("share.delivery.count.limit=", deliveryLimit),
			fmt.Sprint("share.partition.max.record.locks=", recordLocks), "share.record.lock.duration.ms=60000",
			"errors.deadletterqueue.topic.name="+letters.name, "errors.deadletterqueue.copy.record.enable=true")
	})
	j.await("an assignment in "+m.group, func(ctx context.Context) error {
		assigned, err := m.heartbeat(ctx)
		return cmp.Or(err, expect(assigned, "there is none"))
	})
	return &queue{member: m, letters: letters, poison: map[int64]kgo.AckStatus{}, received: map[int64]bool{}}
}

// enqueue writes batches until the queue has at least some more records.
func (j *journey) enqueue(q *queue, records int) {
	for end := len(q.jobs.Records) + records; len(q.jobs.Records) < end; {
		j.produce(j.newBatch("job", []*partition{q.jobs}))
	}
}

// process plays the application. Like librdkafka, it rejects the records of a batch with a wrong checksum.
func (q *queue) process(deliveries []delivery) {
	for _, d := range deliveries {
		if d.record == nil {
			q.acknowledge(d.offset, kgo.AckReject)
			continue
		}
		must(expect(slices.Contains(q.jobs.Records, modelRecord(d.record)), "offset %d was delivered with other content", d.offset))
		q.received[d.offset] = true
		q.acknowledge(d.offset, cmp.Or(q.poison[d.offset], kgo.AckAccept))
	}
}

// drain processes records until the queue has finished all of them. The application must have received each one, and
// exactly the poison must have dead letters.
func (j *journey) drain(q *queue) {
	end := q.jobs.End()
	j.await(q.group+" to finish its records", func(ctx context.Context) error {
		deliveries, fetchErr := q.fetch(ctx)
		q.process(deliveries)
		starts, err := workload.StartOffsets(ctx, q.client, q.group, q.jobs.name)
		if err == nil && starts[0] == end {
			return nil
		}
		return cmp.Or(fetchErr, err, fmt.Errorf("it is at offset %d, and has received %d of %d", starts[0], len(q.received), end))
	})
	must(expect(len(q.received) == len(q.jobs.Records),
		"the queue has finished all %d records, but the application has received only %d", end, len(q.received)))
	got, want := j.deadLetterOffsets(q), slices.Sorted(maps.Keys(q.poison))
	must(expect(slices.Equal(got, want), "the offsets %v have dead letters, instead of %v", got, want))

	j.check(j.primary)
	q.client.Close()
	j.primary.deleteTopic(q.letters.name)
	j.dropTopic(q.jobs.name)
}

// deadLetterOffsets returns the distinct offsets that have a dead letter. Each must have a copy, unless that cannot fit.
func (j *journey) deadLetterOffsets(q *queue) (offsets []int64) {
	var letters []*kgo.Record
	j.await("the dead letters", func(ctx context.Context) error {
		id, detail, locateErr := j.primary.locate(ctx, q.letters)
		end, err := q.letters.offset(ctx, j.primary.admin.ListEndOffsets)
		for err = cmp.Or(locateErr, err); err == nil && int64(len(letters)) < end; {
			var more []*kgo.Record
			more, _, err = j.primary.fetch(ctx, id, detail, int64(len(letters)))
			letters = append(letters, more...)
		}
		return err
	})
	for _, letter := range letters {
		i := slices.IndexFunc(letter.Headers, func(h kgo.RecordHeader) bool { return h.Key == "__dlq.errors.offset" })
		must(expect(i >= 0, "dead letter %d names no offset", letter.Offset))
		offset := value(strconv.ParseInt(string(letter.Headers[i].Value), 10, 64))
		original := q.jobs.Records[offset].Value
		must(expect(string(letter.Value) == original || len(original) == largestValue,
			"the dead letter of offset %d has the value %.40q", offset, letter.Value))
		offsets = append(offsets, offset)
	}
	slices.Sort(offsets)
	return slices.Compact(offsets)
}

// deadLetters fails on a record of the largest size and on a few others, with more records behind them than a blocked
// queue would deliver.
func (j *journey) deadLetters() {
	q := j.newQueue()
	j.enqueue(q, 5)
	large := kgo.SliceRecord(bytes.Repeat([]byte{'.'}, largestValue))
	producer := j.primary.newClient(kgo.ProducerBatchMaxBytes(2 << 20))
	defer producer.Close()
	b := batch{q.jobs: {large}}
	j.send(producer, b)
	b.addToModel()
	j.enqueue(q, recordLocks+20)

	failures := []kgo.AckStatus{kgo.AckReject, kgo.AckRelease}
	q.poison[large.Offset] = pick(j.random, failures)
	for range 4 {
		q.poison[pick(j.random, q.jobs.Records).Offset] = pick(j.random, failures)
	}
	j.drain(q)
}

// queueRestarts restarts the leader gracefully while the application is working on records, as often as the delivery
// limit. None of that may count as an attempt.
func (j *journey) queueRestarts() {
	q := j.newQueue()
	j.enqueue(q, 20)
	// With the default of 2, the coordinator could not store a wrong count while a broker is down.
	offsets := &partition{topic: &topic{name: offsetsTopic}}
	j.primary.configure(offsets, "min.insync.replicas", "1")
	for restarts := 0; ; restarts++ {
		var held []delivery
		j.await("a delivery", func(ctx context.Context) (err error) {
			if held, err = q.fetch(ctx); len(held) > 0 {
				return nil
			}
			return cmp.Or(err, fmt.Errorf("there is none after %d restarts", restarts))
		})
		for _, d := range held {
			must(expect(d.count == 1, "offset %d has the delivery count %d after %d graceful restarts", d.offset, d.count, restarts))
		}
		if restarts == deliveryLimit {
			q.process(held)
			break
		}
		j.primary.signal(1, syscall.SIGTERM)
		j.primary.assign([]*partition{q.jobs}, 1, 0)
	}
	j.primary.configure(offsets, "min.insync.replicas", "2")
	j.drain(q)
}
