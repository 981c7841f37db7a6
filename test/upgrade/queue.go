package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/workload"
)

const queueGroup = "workers"

func (u *upgrade) enableQueues(ctx context.Context) error {
	if err := u.patchSpec(ctx, replicaSet, `{"queues":{"enabled":true}}`); err != nil {
		return err
	}
	return u.awaitSettled(ctx)
}

// resumeQueue enables queues, and lets a share group continue in the archive after the records that it has accepted.
func (u *upgrade) resumeQueue(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(2*waitTimeout))
	defer cancel()
	if err := u.enableQueues(ctx); err != nil {
		return err
	}
	admin, err := u.kafkaClient(ctx, adminUser)
	if err != nil {
		return err
	}
	defer admin.Close()
	if err := workload.ConfigureGroup(ctx, admin, queueGroup, "share.auto.offset.reset=earliest"); err != nil {
		return err
	}
	if err := u.acceptRecords(ctx); err != nil {
		return err
	}
	starts, err := workload.StartOffsets(ctx, admin, queueGroup, archiveTopic)
	if err == nil && starts[0] != u.accepted {
		err = fmt.Errorf("the queue starts at offset %d, want %d", starts[0], u.accepted)
	}
	return err
}

func (u *upgrade) acceptRecords(ctx context.Context) error {
	options, err := u.connect(ctx, consumerUser)
	if err != nil {
		return err
	}
	consumer, err := kgo.NewClient(append(options, kgo.ShareGroup(queueGroup), kgo.ConsumeTopics(archiveTopic))...)
	if err != nil {
		return err
	}
	defer consumer.Close()
	written := archive()
	for end := u.accepted + recordsPerMember; u.accepted < end && ctx.Err() == nil; {
		for r := range consumer.PollRecords(ctx, int(end-u.accepted)).RecordsAll() {
			if r.Offset != u.accepted || !bytes.Equal(r.Value, written[r.Offset].Value) {
				return fmt.Errorf("the queue delivered offset %d, want record %d of the archive", r.Offset, u.accepted)
			}
			r.Ack(kgo.AckAccept)
			u.accepted++
		}
	}
	return errors.Join(consumer.FlushAcks(ctx), ctx.Err())
}
